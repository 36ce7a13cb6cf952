import { expect, test } from "vitest";
import type { Cluster } from "../../cluster.ts";
import { collectWarnings } from "../../warnings.ts";
import { hang, type NumberOptions, numbers, untilWorkers, withQueue } from "../setup.ts";

const hourly = (jobs: number) => ({ jobs, perMs: 3_600_000 });
const fiveJobs = (key?: string) => Array.from({ length: 5 }, (_, value) => ({ value, key }));

/** Runs a worker for a second, and returns the warnings of its node. */
async function runScript(cluster: Cluster, options: NumberOptions): Promise<string[]> {
  const { log, warnings } = collectWarnings();
  const worker = (await (await cluster.client({ log })).open(numbers(options))).work(hang);
  await cluster.sleep(1_000);
  await worker.close();
  return warnings;
}

const rate = { rate: hourly(2) };
const concurrency = { globalConcurrency: 2 };
const perKey = { perKey: { concurrency: 4, rate: hourly(2) } };

test.for<[stored: NumberOptions, stated: NumberOptions, running: number, warning?: string]>([
  [rate, {}, 2],
  [rate, rate, 2],
  [rate, { rate: hourly(3) }, 3, "rate from 2 per 3600000 ms to 3 per"],
  [rate, { rate: null }, 5, "to none"],
  [rate, { globalConcurrency: 4 }, 2, "globalConcurrency from none to 4"],
  [concurrency, {}, 2],
  [concurrency, { globalConcurrency: 3 }, 3, "globalConcurrency from 2 to 3"],
  [concurrency, { globalConcurrency: null }, 5, "from 2 to none"],
  [perKey, {}, 2],
  [perKey, { perKey: { concurrency: 4 } }, 4, "perKey.rate from 2"],
  [perKey, { perKey: null }, 1, "perKey.concurrency from 4 to 1"],
])(
  "after workers with %j and with %j, %i jobs start",
  { tags: "slow" },
  ([stored, stated, running, warning]) =>
    withQueue({}, async (queue, cluster) => {
      expect(await runScript(cluster, stored)).toEqual([]);
      expect(await runScript(cluster, stated)).toEqual(
        warning === undefined ? [] : [expect.stringContaining(warning)],
      );
      const worker = queue.work(hang, { concurrency: 5 });
      await queue.addMany(fiveJobs(stored === perKey ? "ann" : undefined));
      await cluster.sleep(1_000);
      expect(worker.running).toBe(running);
    }),
);

test.for([
  { stated: {}, running: 2 },
  { stated: { globalConcurrency: null }, running: 5 },
])(
  "a worker that registers again stores only limits that nobody has stated: $stated",
  { tags: "slow" },
  ({ stated, running }) =>
    withQueue({}, async (queue, cluster) => {
      const [service, operator] = [await cluster.client(), await cluster.client()];
      const worker = (await service.open(numbers(concurrency))).work(hang, { concurrency: 5 });
      await untilWorkers(queue, cluster, 1);
      {
        using _ = cluster.memory.partition([service.peer]);
        await untilWorkers(queue, cluster, 0);
        await operator.data.drop("jobs");
        await runScript(cluster, stated);
      }
      await untilWorkers(queue, cluster, 1);
      await queue.addMany(fiveJobs());
      await cluster.sleep(5_000);
      expect(worker.running).toBe(running);
    }),
);

test("a closing worker that omits the rate limit gives back the start that it has not used", () =>
  withQueue({}, async (queue, cluster) => {
    await runScript(cluster, { rate: hourly(1) });
    const first = queue.work(() => "first");
    await untilWorkers(queue, cluster, 1);
    const [job] = await Promise.all([queue.add(1), first.close()]);
    queue.work(() => "second");
    expect(await cluster.within(1_000, queue.waitFor(job))).toBe("second");
  }));
