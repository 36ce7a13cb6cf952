import { resolve } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import type { TestModule } from "vitest/node";
import CountReporter, { durationLine, progressLine } from "./count-reporter.ts";

test("a run prints its progress even while no file ends, and its counts come last", () => {
  vi.useFakeTimers();
  const write = vi.spyOn(process.stdout, "write").mockReturnValue(true);
  onTestFinished(() => {
    write.mockRestore();
    vi.useRealTimers();
  });

  const reporter = new CountReporter();
  reporter.onTestRunStart(["a", "b", "c"]);
  vi.advanceTimersByTime(10_000);
  reporter.onTestModuleEnd({ state: () => "passed" });
  reporter.onTestModuleEnd({ state: () => "failed" });
  vi.advanceTimersByTime(10_000);
  reporter.onTestRunEnd([]);
  vi.advanceTimersByTime(10_000);

  const lines = write.mock.calls.map(([text]) => String(text).trim());
  expect(lines).toEqual([
    "0 of 3 files done",
    "2 of 3 files done, 1 with failures",
    "0 passed, 0 failed, 0 skipped",
  ]);
  expect(lines.map((line) => progressLine.test(line))).toEqual([true, true, false]);
});

test("in CI, a run names its thirty slowest files, with the time that loading them took", () => {
  vi.stubEnv("CI", "true");
  const write = vi.spyOn(process.stdout, "write").mockReturnValue(true);
  onTestFinished(() => {
    write.mockRestore();
    vi.unstubAllEnvs();
  });
  const modules = Array.from({ length: 40 }, (_, index) => ({
    moduleId: resolve(`${index}.test.ts`),
    diagnostic: () => ({ collectDuration: 500, duration: index * 1000 }),
    children: { allTests: () => [] },
    state: () => "passed",
  }));

  new CountReporter().onTestRunEnd(modules as unknown as TestModule[]);

  const lines = write.mock.calls.map(([text]) => String(text).trimEnd());
  const durations = lines.filter((line) => durationLine.test(line));
  expect(durations).toHaveLength(30);
  expect(durations.at(0)).toBe("  39.5 s  39.test.ts");
  expect(durations.at(-1)).toBe("  10.5 s  10.test.ts");
});
