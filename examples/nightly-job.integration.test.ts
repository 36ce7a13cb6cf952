import { fileURLToPath } from "node:url";
import { afterEach, expect, test } from "vitest";
import { killExamples, startExample } from "./start-example.ts";

const file = fileURLToPath(new URL("./nightly-job.ts", import.meta.url));

afterEach(killExamples);

test("of three machines one runs the job, and another one when that is gone", async () => {
  const cron = "* * * * * *"; // each second
  const first = startExample(file, [cron]);
  const [, invite = ""] = await first.said(/" (\S+)\n/);
  const machines = [first, startExample(file, [cron, invite]), startExample(file, [cron, invite])];
  const run = /cleaning up for (\S+), token (\d+)\n/;
  const ran = async (among: typeof machines) => {
    const runs = among.map(async (machine) => ({ machine, run: await machine.said(run) }));
    return Promise.any(runs);
  };
  const before = await ran(machines);
  const others = machines.filter((machine) => machine !== before.machine);
  for (const { output } of others) expect(output()).not.toMatch(run);
  before.machine.kill();
  const after = await ran(others);
  expect(Number(after.run[2])).toBeGreaterThan(Number(before.run[2]));
  const timesOf = ({ output }: (typeof machines)[number]) =>
    [...output().matchAll(/cleaning up for (\S+),/g)].map(([, time]) => time);
  const interrupted = timesOf(before.machine).pop(); // runs again
  const times = others.flatMap(timesOf).filter((time) => time !== interrupted);
  expect(timesOf(before.machine).filter((time) => times.includes(time))).toEqual([]);
});
