import { once } from "node:events";
import { sleep } from "@mosaik/primitives/internal";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { defineFunction, itemsOf } from "../src/index.ts";
import { type Cluster, inCluster, type Node } from "./cluster.ts";

const Embed = defineFunction("embed", { input: z.string(), output: z.string(), idempotent: true });
const Chat = defineFunction("chat", { input: z.number(), output: itemsOf(z.string()) });

/** Starts a caller and four handlers, and records which of them begin the input "book". */
async function fleetOf(cluster: Cluster, onBook: (node: Node) => unknown) {
  const caller = await cluster.node();
  const [nodes, begun]: [Node[], Node[]] = [[], []];
  for (let count = 0; count < 4; count++) {
    const node = await cluster.node();
    nodes.push(node);
    node.functions.serve(Embed, async (text) => {
      if (text === "book") {
        begun.push(node);
        await onBook(node);
      }
      return text;
    });
  }
  await cluster.sleep(1_000);
  await caller.functions.callAll(Embed, "word");
  const call = () => caller.functions.call(Embed, "book", { timeoutMs: 60_000 });
  return { nodes, begun, call };
}

/** Starts four nodes whose functions close without a grace period. */
async function nodesOf(cluster: Cluster): Promise<[Node, Node, Node, Node]> {
  const start = () => cluster.node({ options: { tuning: { closeTimeoutMs: 0 } } });
  return [await start(), await start(), await start(), await start()];
}

/** Returns a handler that crashes its node, after which a healthy node serves the function. */
function crashAndHandOver(cluster: Cluster, crashing: Node, healthy: Node) {
  return (): Promise<never> => {
    cluster.kill(crashing);
    healthy.functions.serve(Embed, (text) => text);
    return never();
  };
}

async function readAll(items: AsyncIterable<string>): Promise<string[]> {
  const all: string[] = [];
  for await (const item of items) all.push(item);
  return all;
}

const never = () => new Promise<never>(() => {});

describe("an idempotent call", () => {
  it("goes to no third handler after it has crashed two, and its error names its input or a deploy as the likely cause", () =>
    inCluster(async (cluster) => {
      const { begun, call } = await fleetOf(cluster, (node) => cluster.kill(node));
      await expect(cluster.within(1_000, call())).rejects.toMatchObject({
        code: "UNKNOWN_OUTCOME",
        message: expect.stringMatching(/its input may crash or block them.*deploy.*closeOnSignals/),
      });
      expect(begun).toHaveLength(2);
    }));

  it("goes to no third handler after it has blocked two, and takes the answer of either", () =>
    inCluster(async (cluster) => {
      const { begun, call } = await fleetOf(cluster, async (node) => {
        cluster.pause(node);
        await cluster.sleep(25_000);
        cluster.resume(node);
      });
      expect(await call()).toBe("book");
      expect(begun).toHaveLength(2);
      await cluster.sleep(10_000);
    }));

  it("moves on from any number of handlers that close gracefully", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const { begun, call } = await fleetOf(cluster, (node) =>
        begun.length < 4 ? node.close({ timeoutMs: 200 }) : undefined,
      );
      expect(await call()).toBe("book");
      expect(begun).toHaveLength(4);
    }),
  );

  it("does not count a handler that closes gracefully towards its limit of two lost handlers", () =>
    inCluster(async (cluster) => {
      const [caller, closing, crashing, last] = await nodesOf(cluster);
      const served = closing.functions.serve(Embed, async (text, { signal }) => {
        void served.close();
        await once(signal, "abort");
        crashing.functions.serve(Embed, crashAndHandOver(cluster, crashing, last));
        return text;
      });
      expect(await caller.functions.call(Embed, "book")).toBe("book");
    }));

  it("does not count a silent handler as lost if that handler then refuses the call", () =>
    inCluster(async (cluster) => {
      const [caller, silent, crashing, last] = await nodesOf(cluster);
      const served = silent.functions.serve(Embed, (text) => text);
      await caller.functions.call(Embed, "word");
      // The caller has not heard of the close when it sends the call.
      void served.close();
      cluster.pause(silent);
      const answer = caller.functions.call(Embed, "book", { timeoutMs: 20_000 });
      await cluster.sleep(8_000);
      cluster.resume(silent);
      await cluster.sleep(100);
      crashing.functions.serve(Embed, crashAndHandOver(cluster, crashing, last));
      expect(await answer).toBe("book");
    }));

  it.each([
    { timeoutMs: 10_000, pauseMs: 250 },
    { timeoutMs: 200, pauseMs: 50 },
  ])("with $timeoutMs ms left is repeated $pauseMs ms after a crash", ({ timeoutMs, pauseMs }) =>
    inCluster(
      async (cluster) => {
        const [caller, ...handlers] = await nodesOf(cluster);
        const begunAt: number[] = [];
        for (const node of handlers) {
          node.functions.serve(Embed, (text) => {
            if (text === "book" && begunAt.push(cluster.world.elapsedMs) === 1) cluster.kill(node);
            return text;
          });
        }
        await caller.functions.when.available(Embed, { atLeast: handlers.length });
        await caller.functions.callAll(Embed, "word");
        expect(await caller.functions.call(Embed, "book", { timeoutMs })).toBe("book");
        const [first = 0, second = 0] = begunAt;
        expect(second - first).toBeCloseTo(pauseMs, -1);
      },
      { latencyMs: [1, 1] },
    ),
  );

  it.each(["kill", "pause"] as const)("outlives three handlers that fail at once: %s", (fault) =>
    inCluster(async (cluster) => {
      let victims: Node[] = [];
      const { nodes, begun, call } = await fleetOf(cluster, (first) => {
        if (begun.length > 1) return undefined;
        victims = [first, ...nodes.filter((node) => node !== first).slice(1)];
        // The caller hears of them one after another.
        for (const [at, node] of victims.entries())
          void cluster.sleep(100 * at).then(() => cluster[fault](node));
        return never();
      });
      expect(await call()).toBe("book");
      for (const node of victims) cluster.kill(node);
    }),
  );

  it("does not send its last attempt to a handler that has stopped answering pings", () =>
    inCluster(async (cluster) => {
      const { nodes, call } = await fleetOf(cluster, async (first) => {
        cluster.pause(first);
        // The others are overdue, but not yet given up, when the caller gives up on the first.
        await cluster.sleep(2_500);
        for (const node of nodes) if (node !== first) cluster.pause(node);
        return never();
      });
      const answer = call();
      await cluster.sleep(8_000);
      (await cluster.node()).functions.serve(Embed, (text) => text);
      expect(await answer).toBe("book");
      for (const node of nodes) cluster.kill(node);
    }));
});

describe("a closing node", () => {
  it.each([
    ["waits for a streaming call with a deadline", 60_000, 15],
    ["gives a streaming call without one five seconds", Number.POSITIVE_INFINITY, 5],
  ])("%s", (_, timeoutMs, expected) =>
    inCluster(async (cluster) => {
      const [caller, server] = [await cluster.node(), await cluster.node()];
      server.functions.serve(Chat, async function* (count, { signal }) {
        for (let token = 0; token < count; token++) {
          await sleep(server.clock, 990, signal);
          yield "word";
        }
      });
      const tokens = await caller.functions.call(Chat, 15, { timeoutMs });
      const closing = server.close();
      let received = 0;
      const reading = async () => {
        for await (const _ of tokens) received++;
      };
      await Promise.allSettled([reading()]);
      expect(received).toBe(expected);
      await cluster.within(1_000, closing);
    }),
  );
});

describe("a handler that throws after its first item", () => {
  /** Makes a call every two seconds to a healthy handler and to one that throws after `afterMs`. */
  async function run(cluster: Cluster, afterMs: number, healthyHandlers: number) {
    const caller = await cluster.node();
    const server = await cluster.node();
    server.functions.serve(Chat, async function* () {
      yield "header";
      await cluster.sleep(afterMs);
      throw new Error("the device is lost");
    });
    for (let count = 0; count < healthyHandlers; count++) {
      (await cluster.node()).functions.serve(Chat, async function* () {
        yield "header";
        await cluster.sleep(8_000);
      });
    }
    let failed = 0;
    for (let call = 0; call < 40; call++) {
      caller.functions
        .call(Chat, 1)
        .then(readAll)
        .catch(() => failed++);
      await cluster.sleep(2_000);
    }
    return { failed, problems: server.status.value.problems.map(({ name }) => name) };
  }

  it("is avoided and reported", () =>
    inCluster(async (cluster) => {
      const { failed, problems } = await run(cluster, 10, 1);
      expect(failed).toBeLessThan(15);
      expect(problems).toEqual(["handler.failing"]);
    }));

  it("stays healthy if its calls have lasted for ten seconds", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      expect((await run(cluster, 12_000, 0)).problems).toEqual([]);
    }),
  );
});

describe("subscriptions that have lasted for ten seconds", () => {
  it.each([
    ["together", 0],
    ["one after another", 8_000],
  ])("leave their handler preferred and unreported if their sources reset %s", (_, gapMs) =>
    inCluster(async (cluster) => {
      const [caller, near, far] = [
        await cluster.node(),
        await cluster.node(),
        await cluster.node(),
      ];
      for (const node of [near, far]) {
        node.functions.serve(Chat, async function* (lifeMs) {
          yield node.peer;
          if (lifeMs === 0) return;
          await cluster.sleep(lifeMs);
          throw new Error("the source has reset");
        });
      }
      const read = async (lifeMs: number) =>
        readAll(
          await caller.functions.call(Chat, lifeMs, {
            prefer: ({ peer }) => (peer === near.peer ? 0 : 1),
            timeoutMs: Number.POSITIVE_INFINITY,
          }),
        );
      await read(0);
      await cluster.sleep(2_000); // both links are open by now
      await Promise.allSettled([0, 1, 2, 3, 4].map((at) => read(11_000 + at * gapMs)));
      expect(near.status.value.problems).toEqual([]);
      expect(await read(0)).toEqual([near.peer]);
    }),
  );

  it("do not clear the problem of a handler that has since begun to fail, even when they end normally", () =>
    inCluster(async (cluster) => {
      const [caller, node] = [await cluster.node(), await cluster.node()];
      node.functions.serve(Chat, async function* (lifeMs) {
        if (lifeMs === 0) throw new Error("the model is gone");
        yield node.peer;
        await cluster.sleep(lifeMs);
      });
      const read = async (lifeMs: number) =>
        readAll(await caller.functions.call(Chat, lifeMs, { timeoutMs: Number.POSITIVE_INFINITY }));
      const subscriptions = Promise.all([25_000, 40_000].map(read));
      await cluster.sleep(11_000);
      for (let second = 0; second < 35; second++)
        await Promise.allSettled([read(0), cluster.sleep(1_000)]);
      await subscriptions;
      expect(node.status.value.problems).toMatchObject([{ name: "handler.failing" }]);
    }));
});

it("a subscription that is always read until a short deadline is healthy", () =>
  inCluster(async (cluster) => {
    const [caller, server] = [await cluster.node(), await cluster.node()];
    server.functions.serve(Chat, async function* (_, { signal }) {
      yield "news";
      await sleep(server.clock, 3_600_000, signal);
    });
    const read = async () => {
      for await (const _ of await caller.functions.call(Chat, 1, { timeoutMs: 5_000 }));
    };
    for (let call = 0; call < 8; call++) await expect(read()).rejects.toThrow("within 5000 ms");
    expect(server.status.value.problems).toEqual([]);
  }));
