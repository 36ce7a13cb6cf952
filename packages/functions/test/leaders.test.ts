import { discovery } from "@mosaik/discovery";
import { silentLogger } from "@mosaik/primitives";
import { currentLeadership, LeaderRun } from "@mosaik/primitives/internal";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { handlerOffer } from "../src/caller/known-handlers.ts";
import { defineFunction, functions, itemsOf } from "../src/index.ts";
import { rankOf } from "../src/ranks.ts";
import { type Cluster, inCluster, type Node } from "./cluster.ts";

const Once = defineFunction("once", { output: z.unknown() });
const Again = defineFunction("again", { output: z.unknown(), idempotent: true });
const Feed = defineFunction("feed", { output: itemsOf() });

const never = (): Promise<never> => new Promise(() => {});

/** Runs a leader's function that only calls `open`. */
function lead(
  cluster: Cluster,
  token: number,
  open: () => void,
  { id = "sequencer", stopMs = 5_000 } = {},
) {
  const controller = new AbortController();
  let isLost = false;
  const run = new LeaderRun({
    clock: cluster.world.clock(),
    log: silentLogger,
    lifecycle: { isClosing: false },
    title: "the function",
    identity: { id, token },
    interrupted: controller.signal,
    isLost: () => isLost,
    stopMs,
  });
  void run.call(open);
  const lose = (): void => {
    isLost = true;
    controller.abort();
  };
  return { run, handOver: () => controller.abort(), lose };
}

/** Serves `Once` and `Again`, which answer with a name. */
function serve(node: Node, name: string): void {
  for (const definition of [Once, Again]) node.functions.serve(definition, () => name);
}

async function threeNodes(cluster: Cluster) {
  const [caller, old] = [await cluster.node(), await cluster.node()];
  return { caller, old, next: await cluster.node({ tags: ["next"] }) };
}

/** The different answers to forty calls. */
async function answerers(
  cluster: Cluster,
  caller: Node,
  options: Parameters<Node["functions"]["callAll"]>[2] = {},
): Promise<unknown[]> {
  await cluster.sleep(500);
  await caller.functions.call(Once, undefined, options); // This opens the links.
  await cluster.sleep(500);
  const calls = Array.from({ length: 40 }, () => caller.functions.call(Once, undefined, options));
  return [...new Set(await Promise.all(calls))].sort();
}

describe("a caller that knows two leaders", () => {
  it("calls only the later one, until its offer ends", () =>
    inCluster(async (cluster) => {
      const { caller, old, next } = await threeNodes(cluster);
      lead(cluster, 9, () => serve(old, "old"));
      const later = lead(cluster, 16, () => serve(next, "next"));
      expect(await answerers(cluster, caller)).toEqual(["next"]);
      expect(await answerers(cluster, old)).toEqual(["next"]);
      expect(await caller.functions.callAll(Once, undefined)).toMatchObject([{ value: "next" }]);
      later.handOver();
      expect(await answerers(cluster, caller)).toEqual(["old"]);
    }));

  it("calls both if they lead different things, or if one has no token", () =>
    inCluster(async (cluster) => {
      const { caller, old, next } = await threeNodes(cluster);
      lead(cluster, 9, () => serve(old, "old"));
      lead(cluster, 1, () => serve(next, "next"), { id: "sequencer, founded again" });
      serve(await cluster.node(), "plain");
      expect(await answerers(cluster, caller)).toEqual(["next", "old", "plain"]);
    }));

  it("ignores a later token from a peer that its rule rejects", () =>
    inCluster(async (cluster) => {
      const { caller, old, next } = await threeNodes(cluster);
      lead(cluster, 1, () =>
        old.functions.serve(Once, () => cluster.sleep(1_000).then(() => "old")),
      );
      await cluster.sleep(500);
      const peers = ({ tags }: { tags: ReadonlySet<string> }) => !tags.has("next");
      const running = caller.functions.call(Once, undefined, { peers });
      await cluster.sleep(100);
      lead(cluster, 2, () => serve(next, "next"));
      expect(await running).toBe("old");
      expect(await answerers(cluster, caller, { peers })).toEqual(["old"]);
    }));

  it("ignores a later token from a peer that says that it does not serve the function", () =>
    inCluster(async (cluster) => {
      const { caller, old, next } = await threeNodes(cluster);
      lead(cluster, 1, () => serve(old, "old"));
      next.discovery.offerWithNote(handlerOffer, Once.id, rankOf({ id: "sequencer", token: 2 }));
      expect(await answerers(cluster, caller)).toEqual(["old"]);
    }));

  it.each([0, 100])(
    "follows them with a partial catalog, and after %i other functions",
    { tags: "slow" },
    (count) =>
      inCluster(async (cluster) => {
        const { old, next } = await threeNodes(cluster);
        const services = { discovery: discovery({ catalog: "partial" }), functions: functions() };
        const caller = await cluster.start(services);
        const serveAll = (node: Node, name: string) => () => {
          for (let n = 0; n < count; n++) node.functions.serve(defineFunction(`f${n}`), () => {});
          serve(node, name);
        };
        const first = lead(cluster, 1, serveAll(old, "old"));
        lead(cluster, 2, serveAll(next, "next"));
        expect(await answerers(cluster, caller)).toEqual(["next"]);
        // The offers of this node stay the same, and only their tokens change.
        first.lose();
        lead(cluster, 3, serveAll(old, "old"));
        expect(await answerers(cluster, caller)).toEqual(["old"]);
      }),
  );
});

describe("calls at a leader that has been replaced", () => {
  it("end within a second of the successor's start if it is paused", () =>
    inCluster(async (cluster) => {
      const { caller, old, next } = await threeNodes(cluster);
      lead(cluster, 1, () => {
        serve(old, "old");
        old.functions.serve(Feed, async function* () {
          yield 1;
          await never();
        });
      });
      await answerers(cluster, caller);
      const items = (await caller.functions.call(Feed))[Symbol.asyncIterator]();
      await items.next();
      cluster.pause(old);
      const calls = [caller.functions.call(Again), caller.functions.call(Once), items.next()];
      const outcomes = Promise.allSettled(calls);
      await cluster.sleep(1_500);
      lead(cluster, 2, () => {
        serve(next, "next");
        next.functions.serve(Feed, async function* () {});
      });
      const reason = { code: "UNKNOWN_OUTCOME", data: { peer: old.peer, reason: "lost" } };
      expect(await cluster.within(1_000, outcomes)).toMatchObject([
        { value: "next" },
        { reason },
        { reason },
      ]);
      cluster.resume(old);
    }));

  it("end if it has left the catalog before the successor starts", () =>
    inCluster(async (cluster) => {
      const { caller, old, next } = await threeNodes(cluster);
      lead(cluster, 1, () => serve(old, "old"));
      await answerers(cluster, caller);
      cluster.pause(old);
      const outcome = caller.functions.call(Once, undefined, { timeoutMs: 60_000 }).catch((e) => e);
      await cluster.until(() => !caller.discovery.catalog.value.peers.has(old.peer), 30_000);
      lead(cluster, 2, () => serve(next, "next"));
      expect(String(await cluster.within(1_000, outcome))).toContain("a later leader");
      cluster.resume(old);
    }));

  it("end if it has lost the lead and still answers, and their signals abort", () =>
    inCluster(async (cluster) => {
      const { caller, old, next } = await threeNodes(cluster);
      const signals: AbortSignal[] = [];
      const first = lead(cluster, 1, () =>
        old.functions.serve(Again, (_, { signal }) => {
          signals.push(signal);
          return never();
        }),
      );
      const answer = caller.functions.call(Again);
      await cluster.until(() => signals.length === 1);
      first.lose();
      lead(cluster, 2, () => serve(next, "next"));
      expect(await cluster.within(1_000, answer)).toBe("next");
      await cluster.until(() => signals[0]?.aborted === true, 100);
    }));
});

describe("a planned hand-over", () => {
  it("finishes its calls, although the successor's offer has arrived first", () =>
    inCluster(async (cluster) => {
      const { caller, old, next } = await threeNodes(cluster);
      const open = () => old.functions.serve(Once, () => cluster.sleep(8_000).then(() => "old"));
      const first = lead(cluster, 1, open, { stopMs: 10_000 });
      // This keeps the old offer in the catalog, as if its withdrawal were late.
      old.discovery.offer(handlerOffer, Once.id);
      const answer = caller.functions.call(Once);
      await cluster.sleep(500);
      first.handOver();
      lead(cluster, 2, () => serve(next, "next"));
      expect(await answerers(cluster, caller)).toEqual(["next"]);
      expect(first.run.hasEnded).toBe(false);
      expect(await answer).toBe("old");
      expect(first.run.hasEnded).toBe(true);
    }));

  it("lets the same node serve the function again while the old handlers run in their own term", () =>
    inCluster(async (cluster) => {
      const { caller, old } = await threeNodes(cluster);
      const open = () =>
        old.functions.serve(Once, async () => {
          await cluster.sleep(2_000);
          return currentLeadership()?.leader.identity.token;
        });
      const first = lead(cluster, 1, open);
      const earlier = caller.functions.call(Once);
      await cluster.sleep(500);
      first.lose();
      lead(cluster, 2, open);
      expect(await Promise.all([earlier, caller.functions.call(Once)])).toEqual([1, 2]);
    }));

  it("waits for a generator with a deadline, which stays in the leadership until it has ended", () =>
    inCluster(async (cluster) => {
      const { caller, old } = await threeNodes(cluster);
      const first = lead(cluster, 7, () =>
        old.functions.serve(Feed, async function* () {
          yield "first";
          await cluster.sleep(1_000);
          yield currentLeadership()?.leader.identity.token;
        }),
      );
      const items = await caller.functions.call(Feed, undefined, { timeoutMs: 10_000 });
      first.handOver();
      await cluster.sleep(500);
      expect(first.run.hasEnded).toBe(false);
      const read: unknown[] = [];
      for await (const item of items) read.push(item);
      expect(read).toEqual(["first", 7]);
      expect(first.run.hasEnded).toBe(true);
    }));
});
