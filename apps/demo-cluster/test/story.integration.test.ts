import { expect, test } from "vitest";
import { processesOf, start } from "./headless.ts";

test("without a terminal, all checks of the story hold, and it ends with one line of JSON", async () => {
  const demo = start(["--headless", "--json", "--metrics"]);
  const metricsUrl = () => /seed: metrics: (\S+)/.exec(demo.stderr())?.[1];
  await expect.poll(metricsUrl, { timeout: 170_000 }).toBeDefined();
  expect(await (await fetch(metricsUrl() ?? "")).text()).toMatch(/^# TYPE mosaik_/m);

  const code = await demo.ended;
  const result = JSON.parse(demo.stdout());
  const failed = result.checks.filter((check: { ok: boolean }) => !check.ok);
  // The failed checks come first, because a long output is cut in the logs of CI.
  expect(failed, `${JSON.stringify(failed)}\n${demo.stderr()}`).toEqual([]);
  expect(demo.stdout().trimEnd().split("\n")).toHaveLength(1);
  expect(result).toEqual({
    ok: true,
    nodes: 13,
    streams: 2,
    subscriptions: expect.toSatisfy((subscriptions) => subscriptions > 10),
    items: expect.toSatisfy((items) => items > 500),
    convergenceMs: expect.any(Number),
    checks: expect.any(Array),
  });
  for (const check of [
    "every node knows all the others",
    "the readings of every sensor reach the dashboard's summary",
    "the ledger goes on, and has lost no reading",
    "a new process replays all of them",
    "that job is completed all the same",
    "the readings that the sensor took meanwhile arrive",
    "every process shuts down cleanly",
  ])
    expect(demo.stderr()).toContain(`pass  ${check}`);
  expect(code).toBe(0);
  expect(processesOf(demo.network)).toEqual([]);
}, 600_000);
