import { describe, expect, it } from "vitest";
import { z } from "zod";
import { defineMap, type Transaction } from "../../../src/index.ts";
import { queueLimits } from "../../../src/internal.ts";
import { defineSignal, type Queue, type TransactionQueue } from "../../../src/jobs/index.ts";
import { withClients } from "../../clients.ts";
import type { Client, Cluster } from "../../cluster.ts";
import { hang, numbers } from "../setup.ts";
import { timeline, untilState } from "../workflow/handlers.ts";

const Jobs = numbers();
const Notes = defineMap("notes", { schema: z.string(), limit: { bytes: 1_000 } });
const Paid = defineSignal("paid", { schema: z.number() });

interface Scene {
  readonly node: Client;
  readonly queue: Queue<number>;
  readonly cluster: Cluster;
  /** Runs a transaction that also writes a note. */
  transact<Value>(
    run: (jobs: TransactionQueue<number>, tx: Transaction) => Promise<Value>,
  ): Promise<Value>;
  hasNote(): Promise<boolean>;
}

/** Runs a test with a queue that has the job `a`. */
function withJob(test: (scene: Scene) => Promise<void>): Promise<void> {
  return withClients(async (node, _other, cluster) => {
    const queue = await node.open(Jobs);
    await queue.add(1, { id: "a", unique: "name" });
    const transact: Scene["transact"] = (run) =>
      node.transaction(async (tx) => {
        await tx.open(Notes).set("note", "");
        return run(tx.open(Jobs), tx);
      });
    const hasNote = async () => (await node.open(Notes)).has("note");
    await test({ node, queue, cluster, transact, hasNote });
  });
}

describe("a signal in a transaction", () => {
  it("wakes its job, also one that the transaction adds, and its id makes it safe to repeat", () =>
    withJob(async ({ queue, cluster, transact }) => {
      queue.work(async (_, run) => (await run.waitForSignal(Paid)).value, { steps: ["*"] });
      await untilState(queue, cluster, "a", "sleeping");
      const added = await transact(async (jobs) => {
        await jobs.signal("a", Paid, 5, { id: "event" });
        const job = await jobs.add(2);
        await jobs.signal(job, "paid", 6);
        return job;
      });
      expect([await queue.waitFor("a"), await queue.waitFor(added)]).toEqual([5, 6]);
      await transact((jobs) => jobs.signal("a", Paid, 5, { id: "event" }));
    }));

  it("fails the whole transaction if its job is missing, has ended or is full", () =>
    withJob(async ({ queue, transact, hasNote }) => {
      await expect(transact((jobs) => jobs.signal("b", Paid, 1))).rejects.toMatchObject({
        code: "NOT_FOUND",
        message: expect.stringContaining('signalled "b", and has written nothing'),
        data: { queue: "jobs", id: "b" },
      });
      const overfilling = transact(async (jobs) => {
        for (let sent = 0; sent <= queueLimits.keptSignals; sent++) await jobs.signal("a", Paid, 1);
      });
      await expect(overfilling).rejects.toMatchObject({
        code: "REJECTED",
        data: { reason: "full" },
      });
      expect(await queue.steps("a")).toEqual([]);
      await queue.cancel("a");
      await expect(transact((jobs) => jobs.signal("a", Paid, 1))).rejects.toMatchObject({
        code: "REJECTED",
        data: { reason: "ended", id: "a" },
      });
      expect(await hasNote()).toBe(false);
    }));

  it("reaches the job that sends it, from a run and from a step", () =>
    withJob(async ({ queue }) => {
      queue.work(
        async (_, run) => {
          await run.transaction((tx) => tx.open(Jobs).signal(run.id, Paid, 1, { id: "once" }));
          await run.step("send", (step) =>
            step.transaction((tx) => tx.open(Jobs).signal(run.id, Paid, 2)),
          );
          const first = await run.waitForSignal(Paid, { name: "first" });
          return [first.value, (await run.waitForSignal(Paid, { name: "second" })).value];
        },
        { steps: ["*"] },
      );
      expect(await queue.waitFor("a")).toEqual([1, 2]);
    }));
});

describe("a cancel in a transaction", () => {
  it("commits although there is nothing to cancel, and reaches a job that the transaction adds", () =>
    withJob(async ({ queue, transact, hasNote }) => {
      await transact(async (jobs) => {
        for (let at = 0; at < 300; at++) await jobs.cancel(`missing ${at}`);
        await jobs.cancel((await jobs.add(2, { id: "b" })).id);
        await jobs.cancel("b");
      });
      expect([await hasNote(), (await queue.get("b"))?.state]).toEqual([true, "cancelled"]);
    }));

  it("has no effect if the commit is refused", () =>
    withJob(async ({ queue, transact }) => {
      const overfilling = transact(async (jobs, tx) => {
        await jobs.cancel("a");
        await tx.open(Notes).set("large", "x".repeat(2_000));
      });
      await expect(overfilling).rejects.toMatchObject({ code: "QUOTA_EXCEEDED" });
      expect((await queue.get("a"))?.state).toBe("waiting");
    }));

  it("frees the unique name for a later add, but not the id", () =>
    withJob(async ({ queue, transact }) => {
      const results = await transact(async (jobs) => {
        const [before] = await Promise.all([jobs.add(2, { unique: "name" }), jobs.cancel("a")]);
        const sameId = await jobs.add(3, { id: "a" });
        const first = await jobs.add(4, { id: "b", unique: "name" });
        const duplicate = await jobs.add(5, { unique: "name" });
        await jobs.cancel("b");
        return [before, sameId, first, duplicate, await jobs.add(6, { id: "c", unique: "name" })];
      });
      const summary = results.map(({ id, isNew }) => `${id} ${isNew}`);
      expect(summary).toEqual(["a false", "a false", "b true", "b false", "c true"]);
      expect(await queue.get("c")).toMatchObject({ state: "waiting", value: 6 });
    }));

  it("fails at once if a later add needs a name that a compensating job keeps", () =>
    withJob(async ({ queue, cluster, transact, hasNote }) => {
      queue.work(
        async (_, run) => {
          await run.step("book", () => {}, { compensate: hang });
          await run.waitForSignal(Paid);
        },
        { steps: ["*"] },
      );
      await untilState(queue, cluster, "a", "sleeping");
      const replacing = transact(async (jobs) => {
        await jobs.cancel("a");
        return jobs.add(2, { unique: "name" });
      });
      await expect(cluster.within(100, replacing)).rejects.toMatchObject({
        code: "REJECTED",
        data: { reason: "cancelling" },
      });
      expect([await hasNote(), (await queue.get("a"))?.state]).toEqual([false, "sleeping"]);
    }));

  it("lets a run cancel its own job, and commits its writes", () =>
    withJob(async ({ queue, hasNote }) => {
      const stopped = Promise.withResolvers<unknown>();
      queue.work(async (_, run) => {
        const aborted = new Promise((resolve) => run.signal.addEventListener("abort", resolve));
        const committing = run.transaction(async (tx) => {
          await tx.open(Jobs).cancel(run.id);
          await tx.open(Notes).set("note", "");
          return "committed";
        });
        stopped.resolve(Promise.all([committing, aborted.then(() => run.signal.reason.code)]));
        await aborted;
      });
      expect(await stopped.promise).toEqual(["committed", "JOB_CANCELLED"]);
      expect([await hasNote(), (await queue.get("a"))?.state]).toEqual([true, "cancelled"]);
    }));

  it("lets a step cancel its own job: the step is compensated, and no later step runs", () =>
    withJob(async ({ queue, cluster }) => {
      const calls: string[] = [];
      queue.work(
        async (_, run) => {
          await run.step("stop", (step) => step.transaction((tx) => tx.open(Jobs).cancel(run.id)), {
            compensate: () => void calls.push("undo"),
          });
          await run.step("later", () => calls.push("later"));
        },
        { steps: ["*"] },
      );
      await untilState(queue, cluster, "a", "cancelled");
      expect(calls).toEqual(["undo"]);
      expect(await timeline(queue, "a")).toEqual(["stop completed", "undo:stop completed"]);
    }));
});

it("bad arguments fail the transaction, even if the call is not awaited", () =>
  withJob(async ({ transact, hasNote }) => {
    const mistakes: [(jobs: TransactionQueue<number>) => Promise<void>, RegExp][] = [
      [(jobs) => jobs.cancel({ id: "a" } as never), /cancel\(\) takes only ids/],
      [(jobs) => jobs.signal("a", Paid, "much" as never), /signal "paid"/],
      [(jobs) => jobs.signal("a", Paid, 1, { key: "" } as never), /has no option "key"/],
    ];
    for (const [mistake, message] of mistakes)
      await expect(transact(async (jobs) => void mistake(jobs))).rejects.toThrow(message);
    expect(await hasNote()).toBe(false);
  }));
