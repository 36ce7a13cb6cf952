import { PermanentError } from "@mosaik/primitives";
import { expect, it, vi } from "vitest";
import { z } from "zod";
import { defineMap } from "../../../src/collections/map/map.ts";
import { defineSignal, type Queue } from "../../../src/jobs/index.ts";
import { reportRuns } from "../../../src/jobs/worker/operations.ts";
import { inCluster } from "../../cluster.ts";
import { entriesOf, hang, numbers, withQueue } from "../setup.ts";

async function linesOf(queue: Queue<number>, id: string): Promise<string[]> {
  return (await queue.logs(id)).lines.map(({ attempt, text }) => `${attempt} ${text}`);
}

it("lines can be read while the job runs, and are stored by the time that it has failed", () =>
  withQueue({ retry: { attempts: 2, backoffMs: 0 } }, async (queue, cluster) => {
    queue.work(async (_, run) => {
      run.log("start");
      await cluster.sleep(1_000);
      run.log("about to throw");
      throw new Error("no");
    });
    await queue.add(1, { id: "a" });
    await cluster.sleep(500);
    expect(await linesOf(queue, "a")).toEqual(["1 start"]);
    await queue.waitFor("a").catch(String);
    expect(await linesOf(queue, "a")).toEqual([
      "1 start",
      "1 about to throw",
      "2 start",
      "2 about to throw",
    ]);
    const [first, second] = (await queue.logs("a")).lines;
    expect((second?.at.getTime() ?? 0) - (first?.at.getTime() ?? 0)).toBeCloseTo(1_000, -2);
  }));

it("any value can be logged", { tags: "slow" }, () =>
  withQueue({}, async (queue) => {
    const circle: { self?: object } = {};
    circle.self = circle;
    const { proxy, revoke } = Proxy.revocable({}, {});
    revoke();
    queue.work((_, { log }) => {
      log("to", { name: "ann" }, 1n, undefined, Symbol("s"), circle, proxy, "\ud83d");
      log(new Error("outer", { cause: "inner" }));
      log(`${"x".repeat(998)}😀😀`);
      log();
    });
    const job = await queue.add(1);
    await queue.waitFor(job);
    expect(await linesOf(queue, job.id)).toEqual([
      '1 to {"name":"ann"} 1 undefined Symbol(s) (cannot be displayed) (cannot be displayed) \ufffd',
      expect.stringMatching(/^1 Error: outer\n +at .*Caused by: inner$/s),
      `1 ${"x".repeat(998)}\ufffd…`,
      "1 ",
    ]);
  }),
);

it.each([
  { width: 1, least: 960, most: 1_024 },
  { width: 1_000, least: 60, most: 64 },
])(
  "jobs that end together keep their latest lines of $width characters, until they are removed",
  { tags: "slow" },
  ({ width, least, most }) =>
    withQueue({}, async (queue, cluster) => {
      const node = await cluster.client();
      const jobs = await queue.addMany([1, 2, 3, 4].map((value) => ({ value })));
      queue.work(
        async (_, run) => {
          for (let at = 0; at < 5_000; at++) {
            run.log(`${at}`.padStart(width));
            if (at === 2_000) await cluster.sleep(500);
          }
        },
        { concurrency: 4 },
      );
      for (const { id } of jobs) {
        await queue.waitFor(id);
        const { lines, dropped } = await queue.logs(id);
        expect(lines.length).toBeGreaterThanOrEqual(least);
        expect(lines.length).toBeLessThanOrEqual(most);
        expect(lines.map(({ text }) => Number(text))).toEqual(lines.map((_, at) => dropped + at));
        expect(dropped + lines.length).toBe(5_000);
      }
      await queue.removeMany({ state: "completed" });
      expect(await entriesOf(node, "jobs")).toBe(8); // the head, the timer, and six of the worker
    }),
);

it(
  "a repeated report adds no line, and a run that has lost its job adds none",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue, cluster) => {
      const node = await cluster.client();
      const { client } = node.data;
      const sent = vi.spyOn(client, "run");
      const worker = (await node.open(numbers())).work(async (_, run) => {
        run.log("one");
        await cluster.sleep(500);
        run.log("two");
        await hang();
      });
      await queue.add(1, { id: "a" });
      await cluster.sleep(2_000);
      const reports = sent.mock.calls.filter(([{ operation }]) => operation === reportRuns);
      for (const [report] of reports) await client.run(report);
      expect(await linesOf(queue, "a")).toEqual(["1 one", "1 two"]);
      await worker.close({ timeoutMs: 0 });
      await queue.remove("a");
      await queue.add(1, { id: "a" });
      for (const [report] of reports) await client.run(report);
      expect(await linesOf(queue, "a")).toEqual([]);
    }),
);

it.each([false, true])(
  "a workflow logs each line once in each attempt (replayEveryStep: %s)",
  { tags: "slow" },
  (replayEveryStep) =>
    withQueue({ retry: { attempts: 2, backoffMs: 100 } }, async (queue, cluster) => {
      const Go = defineSignal("go", { schema: z.boolean() });
      queue.work(
        async (_, run) => {
          run.log("begin");
          await run.step(
            "pay",
            ({ attempt }) => {
              run.log("paying", attempt);
              if (attempt === 1) throw new Error("no");
            },
            { compensate: () => run.log("refunding") },
          );
          for (const name of ["a", "b"]) {
            await run.sleep(name, 60_000);
            run.log("slept", name);
          }
          await run.waitForSignal(Go);
          throw run.attempt === 1 ? new Error("again") : new PermanentError("no");
        },
        { steps: ["*"], replayEveryStep },
      );
      await queue.add(1, { id: "a" });
      await cluster.sleep(200_000);
      await queue.promote("a");
      await cluster.sleep(5_000);
      await queue.signal("a", Go, true);
      await queue.waitFor("a").catch(String);
      expect(await linesOf(queue, "a")).toEqual([
        ...["1 begin", "1 paying 1", "1 paying 2", "1 slept a", "1 slept b"],
        ...["2 begin", "2 slept a", "2 slept b", "2 refunding"],
      ]);
    }),
);

it("a full key space drops lines, and still stores the result", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    await cluster.dataNode({ founders: 1, quotaBytes: 500_000 });
    const node = await cluster.client();
    const queue = await node.open(numbers());
    const filler = await node.open(defineMap("filler", { schema: z.string() }));
    const job = await queue.add(1);
    queue.work(async (_, run) => {
      run.log("with room");
      await cluster.sleep(100);
      const fill = (key: number) => filler.set(`${key}`, "x".repeat(20_000));
      for (
        let key = 0;
        await fill(key).then(
          () => true,
          () => false,
        );
      )
        key++;
      run.log("without room");
      return "done";
    });
    expect(await queue.waitFor(job)).toBe("done");
    expect(await linesOf(queue, job.id)).toEqual(["1 with room"]);
  }),
);
