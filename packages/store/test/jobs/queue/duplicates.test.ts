import { PermanentError } from "@mosaik/primitives";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { defineQueue, type Queue } from "../../../src/jobs/index.ts";
import { entriesOf, hang, numbers, withQueue } from "../setup.ts";

const forgetful = { retain: { jobs: 0 }, duplicateWindowMs: 3_600_000, retainFailed: { jobs: 0 } };

/** Returns its value, and fails for good if that is negative. */
function echo(value: number): number {
  if (value < 0) throw new PermanentError("negative");
  return value;
}

async function run(queue: Queue<number>, value: number, id: string): Promise<void> {
  await queue.waitFor(await queue.add(value, { id })).catch(() => {});
}

describe("the duplicate window", () => {
  it(
    "keeps a repeated addMany from running jobs that the retention has removed",
    { tags: "slow" },
    () =>
      withQueue({ retain: { jobs: 10 } }, async (queue, cluster) => {
        let runs = 0;
        queue.work(() => void runs++, { concurrency: 100 });
        const jobs = Array.from({ length: 300 }, (_, value) => ({ value, id: `${value}` }));
        await queue.addMany(jobs.slice(1));
        await cluster.sleep(1_000);
        expect(await queue.addMany(jobs)).toEqual(
          jobs.map(({ id }) => ({ id, isNew: id === "0" })),
        );
        await cluster.sleep(1_000);
        expect(runs).toBe(300);
      }),
  );

  it("counts from the first add, and is not prolonged by repetitions", { tags: "slow" }, () =>
    withQueue({ ...forgetful, duplicateWindowMs: 60_000 }, async (queue, cluster) => {
      const worker = queue.work(echo);
      await run(queue, 1, "a");
      await worker.close();
      await cluster.sleep(50_000);
      expect(await queue.add(2, { id: "a" })).toMatchObject({ isNew: false });
      await cluster.sleep(10_000);
      expect(await queue.add(3, { id: "a" })).toMatchObject({ isNew: true });
    }),
  );

  it("tells a duplicate how the removed job has ended, but has no result for it", () =>
    withQueue(forgetful, async (queue) => {
      queue.work(echo);
      await run(queue, 1, "good");
      await run(queue, -1, "bad");
      expect(await queue.add(2, { id: "good" })).toMatchObject({ state: "completed", value: 2 });
      expect(await queue.add(2, { id: "bad" })).toMatchObject({ state: "failed", isNew: false });
      await expect(queue.waitFor("good")).rejects.toMatchObject({ code: "NOT_FOUND" });
    }));

  it("leaves one record for a chosen id until it ends, and none for a generated id", () =>
    withQueue({ ...forgetful, duplicateWindowMs: 5_000 }, async (queue, cluster) => {
      const worker = queue.work(echo);
      await queue.waitFor(await queue.add(1));
      await run(queue, 1, "a");
      await worker.close();
      expect(await entriesOf(await cluster.client(), "jobs")).toBe(3); // with the head and the timer
      await cluster.sleep(6_000);
      expect(await entriesOf(await cluster.client(), "jobs")).toBe(2);
    }));

  it("is ended by remove and drop, and started again by replace", () =>
    withQueue({ ...forgetful, duplicateWindowMs: 5_000 }, async (queue, cluster) => {
      const worker = queue.work(echo);
      const isNew = async () => (await queue.add(1, { id: "a" })).isNew;
      await run(queue, 1, "a");
      expect(await queue.remove("a")).toBeUndefined();
      expect(await isNew()).toBe(true);
      await cluster.sleep(4_000);
      expect(await queue.waitFor(await queue.add(2, { id: "a", replace: true }))).toBe(2);
      await cluster.sleep(4_000);
      expect(await isNew()).toBe(false);
      await worker.close();
      await (await cluster.client()).data.drop("jobs");
      expect(await isNew()).toBe(true);
    }));

  it("does not keep a parent from starting a child under the id of a removed job", () =>
    withQueue({}, async (queue, cluster) => {
      const Children = defineQueue("children", { schema: z.number(), ...forgetful });
      const children = await (await cluster.client()).open(Children);
      children.work(echo);
      await run(children, 1, "child");
      queue.work(
        async (n, run) =>
          run.waitForChild(await run.startChild("only", Children, n, { id: "child" })),
        { steps: ["only"] },
      );
      expect(await cluster.within(1_000, queue.waitFor(await queue.add(2)))).toBe(2);
    }));

  it("does not keep a retried parent from starting a removed child again", () =>
    withQueue({}, async (queue, cluster) => {
      const Children = defineQueue("children", { schema: z.number(), ...forgetful });
      let runs = 0;
      (await (await cluster.client()).open(Children)).work(() => echo(runs++ - 1));
      queue.work(
        async (n, run) =>
          run.waitForChild(await run.startChild("only", Children, n, { id: "child" })),
        { steps: ["only"] },
      );
      await run(queue, 1, "parent");
      expect(await queue.retry("parent")).toBe(true);
      expect(await queue.waitFor("parent")).toBe(0);
    }));
});

describe("a unique name", () => {
  it("is taken while its job waits or runs, and is free when the job has ended", () =>
    withQueue({}, async (queue, cluster) => {
      const add = (value: number) => queue.add(value, { unique: "ann" });
      const [first, second] = await Promise.all([add(1), add(2)]);
      expect(second).toMatchObject({ id: first.id, value: 1, isNew: false });
      const worker = queue.work((value) => cluster.sleep(1_000).then(() => value));
      await cluster.until(() => worker.running === 1);
      expect(
        await queue.addMany([
          { value: 3, unique: "ann" },
          { value: 4, unique: "an" },
        ]),
      ).toEqual([
        { id: first.id, isNew: false },
        { id: expect.any(String), isNew: true },
      ]);
      expect(await queue.waitFor(second)).toBe(1);
      expect(await queue.waitFor(await add(5))).toBe(5);
    }));

  it.each(["cancel", "remove"] as const)("is freed by %s", (end) =>
    withQueue({}, async (queue) => {
      await queue[end]((await queue.add(1, { unique: "ann" })).id);
      expect(await queue.add(2, { unique: "ann" })).toMatchObject({ isNew: true });
    }),
  );

  it("does not prevent a retry, and stays taken until both jobs have ended", () =>
    withQueue({}, async (queue) => {
      const add = () => queue.add(-1, { unique: "ann" });
      const worker = queue.work(echo);
      const dead = await add();
      await queue.waitFor(dead).catch(() => {});
      await worker.close();
      const newer = await add();
      expect([newer.isNew, await queue.retry(dead.id)]).toEqual([true, true]);
      await queue.cancel(newer.id);
      expect(await add()).toMatchObject({ id: dead.id, isNew: false });
    }));
});

describe("a transaction", () => {
  it("learns for each job whether it is added, also among its own jobs", { tags: "slow" }, () =>
    withQueue({}, async (queue, cluster) => {
      queue.work(hang);
      await queue.add(0, { id: "old", unique: "ann" });
      const options = [
        { id: "old" },
        { unique: "ann" },
        { id: "a", unique: "bob" },
        { id: "a" },
        { unique: "bob" },
      ];
      const results = await (await cluster.client()).transaction((tx) =>
        Promise.all(options.map((one) => tx.open(numbers()).add(1, one))),
      );
      expect(results.map(({ id, isNew }) => `${id} ${isNew}`)).toEqual([
        "old false",
        "old false",
        "a true",
        "a false",
        "a false",
      ]);
      expect(await queue.counts()).toMatchObject({ running: 1, waiting: 1 });
    }),
  );

  it("learns that the id of a removed job is taken until its duplicate window ends", () =>
    withQueue({ ...forgetful, duplicateWindowMs: 5_000 }, async (queue, cluster) => {
      const node = await cluster.client();
      const add = () => node.transaction((tx) => tx.open(numbers()).add(1, { id: "a" }));
      queue.work(echo);
      await run(queue, -1, "a");
      expect(await queue.get("a")).toBeUndefined();
      expect(await add()).toMatchObject({ isNew: false });
      await cluster.sleep(5_000);
      expect(await add()).toMatchObject({ isNew: true });
    }));

  it("learns that the id of a waiting job is taken without a duplicate window, as a plain add does", () =>
    withQueue({ duplicateWindowMs: 0 }, async (queue, cluster) => {
      const node = await cluster.client();
      await queue.add(1, { id: "a" });
      const added = await node.transaction((tx) => tx.open(numbers()).add(1, { id: "a" }));
      expect(added).toMatchObject({ isNew: false });
      expect(await queue.add(1, { id: "a" })).toMatchObject({ isNew: false });
    }));

  it("runs again if the id of its job is taken before the commit", { tags: "slow" }, () =>
    withQueue({}, async (queue, cluster) => {
      const seen: boolean[] = [];
      await (await cluster.client()).transaction(async (tx) => {
        seen.push((await tx.open(numbers()).add(1, { id: "a" })).isNew);
        await queue.add(2, { id: "a" });
      });
      expect(seen).toEqual([true, false]);
    }),
  );
});

it(
  "an id can be added again in the very write in which the retention removes its job",
  { tags: "slow" },
  () =>
    withQueue({ duplicateWindowMs: 0, retain: { jobs: 3_000 } }, async (queue, cluster) => {
      await queue.pause();
      const ids = Array.from({ length: 3_000 }, (_, at) => `job ${at}`);
      await queue.addMany(ids.map((id) => ({ value: 1, id })));
      await queue.cancelMany(ids);
      // The lower limit takes several writes to apply, and the calls are among them.
      const adding: Promise<unknown>[] = [queue.configure(forgetful)];
      for (let ms = 0; ms < 30; ms++) {
        for (let calls = 0; calls < 5; calls++) adding.push(queue.add(2, { id: "job 1700" }));
        await cluster.sleep(1);
      }
      await Promise.all(adding);
      expect(await queue.counts()).toMatchObject({ cancelled: 0, waiting: 1 });
    }),
);

it.each([{ retain: { jobs: 0 } }, { retain: { forMs: 0 } }, { retainFailed: { jobs: 0 } }])(
  "%j needs a duplicate window, in a definition and in configure()",
  (settings) =>
    withQueue({ ...settings, duplicateWindowMs: 0 }, async (queue) => {
      const advice = /unique.*duplicateWindowMs/;
      expect(() => numbers(settings)).toThrow(advice);
      await expect(queue.configure(settings)).rejects.toThrow(advice);
      await queue.configure({ ...settings, duplicateWindowMs: 0 });
    }),
);
