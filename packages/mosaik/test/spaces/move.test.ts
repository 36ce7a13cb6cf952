import { downloadSnapshot, uploadSnapshot } from "@mosaik/groups";
import {
  cancelMove,
  describeCollection,
  type MoveProgress,
  type MoveRequest,
  moveData,
  planMove,
  readMove,
} from "@mosaik/store/internal";
import { describe, expect, test } from "vitest";
import { z } from "zod";
import { moveLimits } from "../../../store/src/config.ts";
import { createCollection } from "../../../store/src/engine/common-operations.ts";
import { call } from "../../../store/src/engine/operation.ts";
import { readMoveState } from "../../../store/src/server/mover/move-plan.ts";
import { commitMove, movesCollection } from "../../../store/src/server/mover/operations.ts";
import { lowerLimits } from "../../../store/test/lower-limits.ts";
import {
  defineEventLog,
  defineList,
  defineMap,
  defineQueue,
  failureNoticeSchema,
} from "../../src/index.ts";
import { placesIn, type TwoSpaces, twoSpaces } from "./cluster.ts";

const schema = z.string();
const to = "events";
const Orders = defineMap("orders", { schema });
const Mails = defineQueue("mails", { schema });

/** Moves a set from a node of its own. */
async function move(
  { cluster }: TwoSpaces,
  request: MoveRequest,
  options?: Parameters<typeof moveData>[2],
) {
  const operator = await cluster.addNode();
  return cluster.advanceUntil(moveData(operator.data.client, request, options));
}

/** Begins a move, and abandons it at a step. */
async function interrupt(
  spaces: TwoSpaces,
  request: MoveRequest,
  at: MoveProgress["step"],
): Promise<void> {
  const stop = new AbortController();
  const onProgress = ({ step }: MoveProgress) =>
    void (step === at && stop.abort(new Error("interrupted")));
  await expect(move(spaces, request, { signal: stop.signal, onProgress })).rejects.toThrow(
    "interrupted",
  );
}

describe("a move", () => {
  test("takes the entries with their TTLs, and clients follow", { tags: "slow" }, async () => {
    const spaces = await twoSpaces();
    const { cluster, node, home } = spaces;
    const orders = await node.open(Orders);
    await Promise.all(Array.from({ length: 5_000 }, (_, at) => orders.set(`k${at}`, `v${at}`)));
    const large = "0123456789".repeat(52_000);
    await orders.set("large", large);
    await orders.set("brief", "x", { ttlMs: 60_000 });
    expect(await move(spaces, { to, collections: ["orders"] })).toMatchObject({
      from: "default",
      entries: 5_002,
    });
    expect(await placesIn(node)).toEqual(["orders in events"]);
    expect(await orders.get("large")).toBe(large);
    const fresh = await cluster.addNode();
    await cluster.advance(1_000);
    cluster.crash(home);
    await orders.set("k0", "new");
    expect([await orders.get("k0"), await orders.get("k4999"), await orders.get("brief")]).toEqual([
      "new",
      "v4999",
      "x",
    ]);
    const Moved = defineMap("orders", { schema, space: to });
    expect(await (await fresh.open(Moved)).get("k0")).toBe("new");
    await cluster.advance(60_000);
    expect(await orders.size()).toBe(5_001);
  });

  test.each(["finished", "called off"])(
    "keeps the order of waiting writes when it is %s",
    { tags: "slow" },
    async (end) => {
      const spaces = await twoSpaces();
      const { cluster, node } = spaces;
      const [orders, others] = [
        await node.open(Orders),
        await node.open(defineMap("others", { schema })),
      ];
      const seen: string[] = [];
      const watch = orders.watch();
      void (async () => {
        for await (const event of watch) {
          const changes = event.kind === "changed" ? event.changes : [event];
          seen.push(...changes.map((one) => (one.kind === "set" ? one.value : one.kind)));
        }
      })().catch(() => {});
      await orders.set("a", "0");
      const request = { to, collections: ["orders"] };
      await interrupt(spaces, request, "copying");
      const writes = [];
      for (let at = 1; at <= 20; at++) {
        writes.push(orders.set("a", String(at)));
        await others.set("a", "not held up");
      }
      // Reads go on, except that those of this node wait for its writes to their key.
      expect(await orders.get("b")).toBeUndefined();
      expect(await (await (await cluster.addNode()).open(Orders)).get("a")).toBe("0");
      const ending =
        end === "finished" ? moveData(node.data.client, request) : cancelMove(node.data.client, to);
      for (let at = 21; at <= 60; at++) {
        writes.push(orders.set("a", String(at)));
        await cluster.advance(1);
      }
      await cluster.advanceUntil(Promise.all([ending, ...writes]));
      await cluster.advance(100);
      expect(seen).toEqual(Array.from({ length: 61 }, (_, at) => String(at)));
      expect(await placesIn(node)).toEqual([
        `orders in ${end === "finished" ? to : "default"}`,
        "others in default",
      ]);
    },
  );

  test("tells a watch that has slept through several moves that it has missed something", {
    tags: "slow",
  }, async () => {
    const spaces = await twoSpaces();
    const { cluster, node } = spaces;
    const orders = await node.open(Orders);
    const sleeper = await cluster.addNode();
    const watch = (await sleeper.open(Orders)).watch();
    const seen: string[] = [];
    void (async () => {
      for await (const { kind } of watch) seen.push(kind);
    })().catch(() => {});
    await cluster.advance(100);
    cluster.partition([sleeper]);
    await cluster.advance(60_000);
    for (const space of [to, "default", to]) {
      await orders.set(`before ${space}`, "x");
      await move(spaces, { to: space, collections: ["orders"] });
    }
    cluster.heal();
    await cluster.advance(60_000);
    expect(seen).toEqual(["resync"]);
  });

  describe("whose source is restored to its frozen state", () => {
    const request = { to, collections: ["orders"] };

    /** Freezes the set, lets `end` end the move, and takes the source back to the freeze. */
    async function setBack(spaces: TwoSpaces, end: () => Promise<unknown>): Promise<void> {
      const { cluster, node, home } = spaces;
      await (await node.open(Orders)).set("a", "1");
      await interrupt(spaces, request, "copying");
      const { id } = home.dataNode?.group ?? expect.unreachable();
      const restoring = async () => {
        await using inspection = await home.diagnostics.inspect(home.peer);
        const backup: Uint8Array[] = [];
        for await (const part of downloadSnapshot(inspection, id)) backup.push(part);
        await end();
        await uploadSnapshot(inspection, id, backup);
      };
      await cluster.advanceUntil(restoring());
      await cluster.advance(1_000);
    }

    test.each(["repeated", "called off"])(
      "is finished if the target serves, when it is %s",
      { tags: "slow" },
      async (end) => {
        const spaces = await twoSpaces();
        const { client } = spaces.node.data;
        await setBack(spaces, () => moveData(client, request));
        await spaces.cluster.advanceUntil<unknown>(
          end === "repeated" ? moveData(client, request) : cancelMove(client, "default"),
        );
        expect(await placesIn(spaces.node)).toEqual(["orders in events"]);
      },
    );

    test("is finished by its leader if the target serves", { tags: "slow" }, async () => {
      const spaces = await twoSpaces();
      await setBack(spaces, () => moveData(spaces.node.data.client, request));
      await spaces.cluster.advance(20_000);
      expect(await placesIn(spaces.node)).toEqual(["orders in events"]);
    });

    test("fails and thaws the set if it had been called off", { tags: "slow" }, async () => {
      const spaces = await twoSpaces();
      await setBack(spaces, () => cancelMove(spaces.node.data.client, "default"));
      await expect(move(spaces, request)).rejects.toThrow("was restored");
      await (await spaces.node.open(Orders)).set("a", "2");
    });
  });

  test.each([45, 60, 75, 90, 105])(
    "keeps the order of writes that begin %i ms into its calling off",
    { tags: "slow" },
    async (delayMs) => {
      const spaces = await twoSpaces([20, 20]);
      const { cluster, node } = spaces;
      const line = await node.open(defineList("line", { schema: z.number() }));
      await interrupt(spaces, { to, collections: ["line"] }, "copying");
      const { client } = (await cluster.addNode()).data;
      await cluster.advanceUntil(readMove(client, "default"));
      const ending = cancelMove(client, "default");
      await cluster.advance(delayMs);
      // For one of the delays, the first write is refused, and the next arrive after the thaw.
      const numbers = Array.from({ length: 10 }, (_, at) => at);
      const writes = [];
      for (const number of numbers) {
        writes.push(line.push(number));
        await cluster.advance(10);
      }
      await cluster.advanceUntil(Promise.all([ending, ...writes]));
      expect(await Promise.all(numbers.map((at) => line.at(at)))).toEqual(numbers);
    },
  );

  test("keeps a write to two collections in its place, if the client has heard of only one", {
    tags: "slow",
  }, async () => {
    const spaces = await twoSpaces();
    const { cluster, node } = spaces;
    const [orders] = [await node.open(Orders), await node.open(Mails)];
    await move(spaces, { to, collections: ["orders", "mails"] });
    await orders.get("a");
    const writes = [[Orders, Mails], [Orders]].map((collections) =>
      node.data.client.write(collections.map((one) => call(one, createCollection, null))),
    );
    const [first, second] = await cluster.advanceUntil(Promise.all(writes));
    expect(first?.version).toBeLessThan(second?.version ?? 0);
  });

  test("fails an update at its own timeout, although it shares a commit with others", {
    tags: "slow",
  }, async () => {
    const spaces = await twoSpaces();
    const orders = await spaces.node.open(Orders);
    await orders.set("a", "");
    await interrupt(spaces, { to, collections: ["orders"] }, "switching");
    const append = (letter: string, timeoutMs: number) =>
      orders.update("a", (text) => text + letter, { timeoutMs });
    const hasty = Promise.allSettled([append("1", 100), append("2", 500)]);
    const patient = append("3", 60_000);
    const startMs = spaces.node.now();
    expect(await hasty).toMatchObject([{ status: "rejected" }, { status: "rejected" }]);
    expect(spaces.node.now() - startMs).toBeLessThan(600);
    expect(await patient).toBe("3");
  });

  test("fails a write after ten seconds without progress, and does not apply it", {
    tags: "slow",
  }, async () => {
    const spaces = await twoSpaces();
    const { cluster, node, home } = spaces;
    const orders = await node.open(Orders);
    await interrupt(spaces, { to, collections: ["orders"] }, "switching");
    const { move: frozen } = await readMoveState(node.data.client, "default");
    await node.data.client.inSpace().run(call(movesCollection, commitMove, frozen?.id ?? 0));
    const writing = orders.set("a", "1");
    await cluster.advance(100);
    // The write waits at the target now, and only the source could finish the move.
    cluster.pause(home);
    await expect(writing).rejects.toMatchObject({ code: "UNAVAILABLE", detail: "moving" });
    cluster.resume(home);
    await cluster.advance(20_000);
    expect(await placesIn(node)).toEqual(["orders in events"]);
    expect(await orders.get("a")).toBeUndefined();
  });

  test("that is abandoned while its target is silent leaves no copy there", {
    tags: "slow",
  }, async () => {
    const spaces = await twoSpaces();
    const { cluster, node, events } = spaces;
    const orders = await node.open(Orders);
    await interrupt(spaces, { to, collections: ["orders"] }, "switching");
    cluster.partition([events]);
    await orders.set("a", "1");
    await cluster.advance(30_000);
    cluster.heal();
    await cluster.advance(30_000);
    expect(await readMove(node.data.client, to)).toBeUndefined();
    expect(await placesIn(node)).toEqual(["orders in default"]);
  });

  test("lets running jobs finish, and takes delayed jobs, schedules and workers along", {
    tags: "slow",
  }, async () => {
    const spaces = await twoSpaces();
    const { cluster, node } = spaces;
    const mails = await node.open(Mails);
    const runs: string[] = [];
    const slow = Promise.withResolvers<void>();
    mails.work(async (value, run) => {
      runs.push(`${value} ${run.attempt}`);
      if (value === "slow") await slow.promise;
    });
    await mails.add("slow");
    await mails.add("delayed", { delayMs: 5_000 });
    await mails.schedule("digest", { everyMs: 60_000 }, "scheduled");
    await cluster.advanceUntil(() => runs.length === 1);
    let waits = 0;
    await move(
      spaces,
      { to, collections: ["mails"] },
      { onProgress: () => void (++waits === 10 && slow.resolve()) },
    );
    await mails.add("after");
    await cluster.advanceUntil(() => runs.length === 4);
    expect(runs).toEqual(["slow 1", "after 1", "delayed 1", "scheduled 1"]);
    expect(spaces.warnings).toEqual([]);
    const names = [];
    for await (const { name } of node.schedule.list()) names.push(name);
    expect(names).toEqual(["digest"]);
  });

  test("keeps the offsets of a log and the place of its groups, there and back", {
    tags: "slow",
  }, async () => {
    const spaces = await twoSpaces();
    const clicks = await spaces.node.open(defineEventLog("clicks", { schema }));
    const handled: string[] = [];
    clicks.work("counter", (value) => void handled.push(value));
    for (const [at, space] of [to, "default", to].entries()) {
      expect(await clicks.append(`e${at}`)).toMatchObject({ offset: at });
      await move(spaces, { to: space, collections: ["clicks"] });
    }
    await clicks.append("e3");
    await spaces.cluster.advanceUntil(() => handled.length === 4);
    expect(handled).toEqual(["e0", "e1", "e2", "e3"]);
    expect(await placesIn(spaces.node)).toEqual(["clicks in events", "clicks#counter in events"]);
  });

  test("keeps a lock exclusive, and its tokens rising, in both directions", {
    tags: "slow",
  }, async () => {
    const spaces = await twoSpaces();
    const { cluster, node } = spaces;
    const deployed = await cluster.addNode();
    let token = 0;
    for (const [from, target] of [
      ["default", to],
      [to, "default"],
    ] as const) {
      const held = await node.lock("invoice:7");
      await move(
        spaces,
        { from, to: target, locks: ["invoice:*"] },
        { drainMs: 1_000, force: true },
      );
      expect(held.signal.aborted).toBe(true);
      const next = await deployed.lock("invoice:7", { space: to });
      expect([held.token > token, next.token > held.token]).toEqual([true, true]);
      await expect(node.lock("invoice:7", { waitMs: 0 })).rejects.toMatchObject({
        code: "TIMEOUT",
      });
      token = next.token;
      await next.release();
    }
  });

  test.each(["default", "third"])(
    "on to %s leaves nobody behind when the space between is stopped",
    { tags: "slow" },
    async (last) => {
      const spaces = await twoSpaces();
      const { cluster, node, events } = spaces;
      await cluster.addNode({ space: "third" });
      const orders = await node.open(Orders);
      const idle = await (await cluster.addNode()).open(Orders);
      await move(spaces, { to, collections: ["orders"] });
      await orders.set("a", "1");
      await move(spaces, { to: last, collections: ["orders"] });
      await events.close();
      await cluster.advance(1_000);
      expect(await orders.get("a")).toBe("1");
      expect((await idle.replica()).get("a")).toBe("1");
      const describing = describeCollection((await cluster.addNode()).data, "orders");
      expect(await cluster.advanceUntil(describing)).toMatchObject({ size: 1 });
      expect(await (await (await cluster.addNode()).open(Orders)).get("a")).toBe("1");
    },
  );

  test("leaves a name that the tools find only at the target", { tags: "slow" }, async () => {
    const spaces = await twoSpaces();
    const { cluster, node } = spaces;
    await node.open(Orders);
    await move(spaces, { to, collections: ["orders"] });
    const asking = ["default", to].map((space) =>
      describeCollection(node.data, "orders", { space }),
    );
    expect(await cluster.advanceUntil(Promise.all(asking))).toMatchObject([
      undefined,
      { space: to },
    ]);
  });

  test("makes a lock look taken, so that waitMs holds", { tags: "slow" }, async () => {
    const spaces = await twoSpaces();
    const { cluster, node } = spaces;
    await interrupt(spaces, { to, locks: ["deploy"] }, "copying");
    const startMs = cluster.now();
    await expect(node.lock("deploy", { waitMs: 100 })).rejects.toMatchObject({
      code: "TIMEOUT",
      message: expect.stringContaining("being moved"),
    });
    expect(cluster.now() - startMs).toBeLessThan(500);
  });

  test("takes an election and a schedule along, which runs no time twice", {
    tags: "slow",
  }, async () => {
    const spaces = await twoSpaces();
    const { cluster, node, home } = spaces;
    const [tokens, times]: [number[], number[]] = [[], []];
    void node.lead("importer", ({ token, signal }) => {
      tokens.push(token);
      return new Promise((stop) => signal.addEventListener("abort", stop));
    });
    void node.schedule("report", { everyMs: 10_000 }, ({ scheduledAt }) =>
      times.push(scheduledAt.getTime()),
    );
    await cluster.advanceUntil(() => times.length === 1);
    await move(spaces, { to, elections: ["importer"], schedules: ["report"] });
    await cluster.advanceUntil(() => times.length === 2);
    cluster.crash(home);
    await cluster.advanceUntil(() => times.length === 3);
    expect(times.map((time) => time - (times[0] ?? 0))).toEqual([0, 10_000, 20_000]);
    expect(tokens).toHaveLength(2);
    expect(tokens[1]).toBeGreaterThan(tokens[0] ?? 0);
  });

  test("holds back the timers of a frozen set, and no others", { tags: "slow" }, async () => {
    const spaces = await twoSpaces();
    const { cluster, node } = spaces;
    const [mails, others] = [
      await node.open(Mails),
      await node.open(defineQueue("others", { schema })),
    ];
    for (const queue of [mails, others])
      await queue.add("x", { delayMs: queue === mails ? 3_000 : 4_000 });
    await interrupt(spaces, { to, collections: ["mails"] }, "copying");
    await cluster.advance(5_000);
    const waiting = async () => [
      (await mails.status()).counts.waiting,
      (await others.status()).counts.waiting,
    ];
    expect(await waiting()).toEqual([0, 1]);
    expect(await cluster.advanceUntil(cancelMove(node.data.client, "default"))).toBe("called-off");
    await cluster.advance(100);
    expect(await waiting()).toEqual([1, 1]);
  });

  test.each(["finishing-jobs", "finishing-locks", "copying", "switching"] as const)(
    "can be called off at %s, and made afterwards",
    { tags: "slow" },
    async (step) => {
      const spaces = await twoSpaces();
      const { cluster, node } = spaces;
      const orders = await node.open(Orders);
      await orders.set("a", "1");
      const request = { to, collections: ["orders"] };
      await interrupt(spaces, request, step);
      expect(await cluster.advanceUntil(cancelMove(node.data.client, "default"))).toBe(
        "called-off",
      );
      expect(await cluster.advanceUntil(readMove(node.data.client, to))).toBeUndefined();
      await orders.set("a", "2");
      await move(spaces, request);
      expect(await move(spaces, request)).toMatchObject({ from: to, entries: 0 });
      expect(await orders.get("a")).toBe("2");
    },
  );
});

describe("a move refuses", () => {
  test("to part what a transaction or a lock has joined, unless it is forced", {
    tags: "slow",
  }, async () => {
    const spaces = await twoSpaces();
    const { cluster, node } = spaces;
    const lock = await node.lock("invoice:7");
    const pay = (options = {}) =>
      node.transaction(async (tx) => {
        await tx.open(Orders).set("a", "paid");
        await tx.open(Mails).add("receipt");
      }, options);
    await pay();
    await node.transaction((tx) => tx.open(Orders).set("a", "sent"), { lock });
    await lock.release();
    const plan = await cluster.advanceUntil(
      planMove(node.data.client, { to, collections: ["orders"] }),
    );
    expect(plan.objections).toEqual([
      '"orders" has been used together with "mails", which would stay behind',
      '"orders" has been used together with the lock "invoice:*", which would stay behind',
    ]);
    await expect(move(spaces, { to, collections: ["mails"] })).rejects.toMatchObject({
      code: "REJECTED",
    });
    await move(spaces, { to, collections: ["mails"] }, { force: true });
    await expect(pay()).rejects.toMatchObject({ detail: "across-spaces" });
    await move(spaces, { to, collections: ["orders"], locks: ["invoice:*"] });
    await pay({ lock: await node.lock("invoice:8") });
  });

  test("to take a lock away from a collection that has too many partners to remember", {
    tags: "slow",
  }, async () => {
    const spaces = await twoSpaces();
    const { node } = spaces;
    for (let at = 0; at < 17; at++) {
      await using lock = await node.lock(`kind${at}:7`);
      await node.transaction((tx) => tx.open(Orders).set("a", "sent"), { lock });
    }
    for (const pattern of ["kind0:*", "kind16:*"])
      await expect(move(spaces, { to, locks: [pattern] })).rejects.toThrow("the 16 names");
  });

  test("to part a collection from its partner, however many earlier partners are gone", {
    tags: "slow",
  }, async () => {
    lowerLimits(moveLimits, { names: 2 });
    const spaces = await twoSpaces();
    for (const name of ["a", "b", "stock"]) {
      const maps = [Orders, defineMap(name, { schema })];
      await spaces.node.transaction((tx) =>
        Promise.all(maps.map((map) => tx.open(map).set("k", "v"))),
      );
      if (name !== "stock") await spaces.node.data.drop(name);
    }
    await expect(move(spaces, { to, collections: ["orders"] })).rejects.toThrow('with "stock"');
  });

  test("to part what a transaction has only read", { tags: "slow" }, async () => {
    const spaces = await twoSpaces();
    const maps = [Orders, defineMap("prices", { schema })];
    for (const map of maps) await spaces.node.open(map);
    await spaces.node.transaction((tx) => Promise.all(maps.map((map) => tx.open(map).get("a"))));
    await spaces.cluster.advance(0);
    await expect(move(spaces, { to, collections: ["prices"] })).rejects.toThrow(
      '"prices" has been used together with "orders"',
    );
  });

  test("to part a parent from the child that it waits for, even if it is forced", {
    tags: "slow",
  }, async () => {
    const spaces = await twoSpaces();
    const parents = await spaces.node.open(defineQueue("parents", { schema }));
    const mails = await spaces.node.open(Mails);
    parents.work(
      async (_value, run) => run.waitForChild(await run.startChild("mail", Mails, "x")),
      { steps: ["mail"] },
    );
    const id = await parents.add("a");
    await spaces.cluster.advance(5_000);
    for (const name of ["parents", "mails"])
      await expect(move(spaces, { to, collections: [name] }, { force: true })).rejects.toThrow(
        "as parent and child",
      );
    await move(spaces, { to, collections: ["parents", "mails"] });
    mails.work(() => "sent");
    expect(await parents.waitFor(id)).toBe("sent");
  });

  test("to part a queue from the target of its failure notices, even if it is forced", {
    tags: "slow",
  }, async () => {
    const spaces = await twoSpaces();
    const mails = await spaces.node.open(Mails);
    const Failures = defineQueue("failures", { schema: failureNoticeSchema });
    const Remote = defineQueue("remote", { schema: failureNoticeSchema, space: to });
    await expect(mails.sendFailuresTo(Remote)).rejects.toMatchObject({ code: "REJECTED" });
    await mails.sendFailuresTo(Failures);
    mails.work(() => Promise.reject("bounced"));
    for (const name of ["mails", "failures"])
      await expect(move(spaces, { to, collections: [name] }, { force: true })).rejects.toThrow(
        "must move together",
      );
    await move(spaces, { to, collections: ["mails", "failures"] });
    for (const target of [Failures, Remote]) {
      const job = await mails.add("a", { retry: { attempts: 1 } });
      await expect(mails.waitFor(job)).rejects.toThrow("bounced");
      expect(await (await spaces.node.open(target)).counts()).toMatchObject({ waiting: 1 });
      await mails.sendFailuresTo(null);
      await mails.sendFailuresTo(Remote);
    }
  });

  test("nothing because one process works on two queues, even after a job was lost", {
    tags: "slow",
  }, async () => {
    const spaces = await twoSpaces();
    const { cluster, node } = spaces;
    const doomed = await cluster.addNode();
    (await doomed.open(Mails)).work(() => new Promise(() => {}));
    const mails = await node.open(Mails);
    const job = await mails.add("a");
    (await node.open(defineQueue("reports", { schema }))).work(() => {});
    await cluster.advance(1_000);
    cluster.crash(doomed);
    await cluster.advance(60_000);
    // The queue looks at the other workers of this process before it gives it the lost job.
    mails.work(() => "sent");
    expect(await mails.waitFor(job)).toBe("sent");
    const plan = await planMove(node.data.client, { to, collections: ["mails"] });
    expect(plan.objections).toEqual([]);
  });

  test("a target that nobody serves, at once", async () => {
    const { cluster, node } = await twoSpaces();
    const planning = planMove(node.data.client, { to: "evnets", locks: ["a"] });
    await expect(cluster.advanceUntil(planning, { withinMs: 500 })).rejects.toThrow(
      'no data node serves the space "evnets"',
    );
  });

  test("a name that nothing has", async () => {
    await expect(move(await twoSpaces(), { to, collections: ["ordres"] })).rejects.toMatchObject({
      code: "NOT_FOUND",
    });
  });
});
