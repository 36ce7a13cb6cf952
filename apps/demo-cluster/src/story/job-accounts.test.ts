import { expect, test } from "vitest";
import { notAdvanced, notRunOnce } from "./job-accounts.ts";

const jobs = (ids: Record<string, string[]>) => new Map(Object.entries(ids));
const added = jobs({ "sensor-1": ["a", "b"], "sensor-2": ["c"] });

test("jobs that each ran once, on any recorder, are in order", () => {
  expect(notRunOnce(added, jobs({ "recorder-1": ["c", "a"], "recorder-2": ["b"] }))).toEqual([]);
});

test("a job that was lost, ran on two recorders or was never added is named", () => {
  const runs = jobs({ "recorder-1": ["a", "c"], "recorder-2": ["c", "d"] });
  expect(notRunOnce(added, runs)).toEqual([
    "b ran 0 times",
    "c ran 2 times",
    "d ran, but was never added",
  ]);
});

test("a process that has stalled is named, however busy the others are", () => {
  const now = jobs({ "sensor-1": ["a", "b", "d", "e", "f"], "sensor-2": ["c", "g"] });
  expect(notAdvanced(added, now, 2)).toEqual(["sensor-2 has had 1 of 2 jobs"]);
});
