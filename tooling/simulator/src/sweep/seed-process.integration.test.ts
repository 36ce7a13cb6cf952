import { expect, test } from "vitest";
import { SeedProcess } from "./seed-process.ts";

const patienceMs = 120_000;

test.each([
  ["crashes", patienceMs, "its process has crashed with exit code 3"],
  ["hangs", 100, "it has not ended within 100 ms"],
])("a seed that %s fails, and the next seed runs", async (name, timeoutMs, problem) => {
  using child = new SeedProcess(new URL("misbehaving-worker.ts", import.meta.url));
  const pass = () => child.run({ name: "passes", seed: 1 }, patienceMs);
  await pass();
  expect(await child.run({ name, seed: 1 }, timeoutMs)).toEqual({ problem, faults: [] });
  expect(await pass()).toEqual({ faults: ["kill"] });
});
