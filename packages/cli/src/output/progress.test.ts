import { formatBytes } from "@mosaik/primitives/internal";
import { expect, onTestFinished, test, vi } from "vitest";
import type { Environment } from "../environment.ts";
import { ByteProgress, explainWait, progressEveryMs } from "./progress.ts";

/** What a step writes that waits for one report, and has handled half of its bytes at the next. */
function outputOf(place: "terminal" | "log", options: { readonly quiet?: true } = {}): string {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const written: string[] = [];
  const stderr = { isTTY: place === "terminal", write: (text: string) => written.push(text) };
  const environment = { stderr, env: {} } as unknown as Environment; // nothing else is used
  {
    using progress = new ByteProgress(environment, options, "restoring", 2e6);
    vi.advanceTimersByTime(progressEveryMs[place]);
    progress.add(1e6);
    vi.advanceTimersByTime(progressEveryMs[place]);
  }
  vi.advanceTimersByTime(progressEveryMs.log);
  return written.join("");
}

test("progress is one redrawn line on a terminal, several lines in a log, and nothing with --quiet", () => {
  const lines = ["restoring: preparing", `restoring: ${formatBytes(1e6)} of ${formatBytes(2e6)}`];
  expect(outputOf("terminal").split("\r\u001b[2K")).toEqual(["", ...lines, ""]);
  expect(outputOf("log").split("\n")).toEqual([...lines, ""]);
  expect(outputOf("log", { quiet: true })).toBe("");
});

test("a long wait is explained in whole words, and all of its lines are cleared", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const written: string[] = [];
  const stderr = { isTTY: true, columns: 16, write: (text: string) => written.push(text) };
  const environment = { stderr, env: {} } as unknown as Environment; // nothing else is used
  {
    using _ = explainWait(environment, {}, "waiting for every node");
    vi.advanceTimersByTime(1_000);
    expect(written).toEqual([]);
    vi.advanceTimersByTime(1_000);
  }
  expect(written).toEqual(["\r\u001b[2Kwaiting for\nevery node", "\r\u001b[2K\u001b[A\u001b[2K"]);
});
