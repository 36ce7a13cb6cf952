import { expect, onTestFinished, test, vi } from "vitest";
import CountReporter, { progressLine } from "./count-reporter.ts";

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
