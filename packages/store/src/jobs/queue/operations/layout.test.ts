import { expect, it } from "vitest";
import { decodeJob, encodeJob, type JobRecord } from "./layout.ts";

const job: JobRecord = {
  state: "waiting",
  priority: 0,
  order: 1,
  addedIn: 1,
  atMs: 1,
  attempt: 0,
  failures: 0,
  losses: 0,
  worker: 0,
  token: 0,
  error: "",
  errors: 0,
  settings: null,
  output: null,
  trace: null,
  key: null,
  flow: null,
  holdsKey: false,
};

it("a job stores bytes for a trace context only if it has one", () => {
  const traced = { ...job, trace: new Uint8Array(25).fill(7) };
  // Twelve small numbers, and a zero each for the missing error, settings and output.
  expect([encodeJob(job).length, encodeJob(traced).length]).toEqual([15, 15 + 1 + 25]);
  expect([job, traced].map((each) => decodeJob(encodeJob(each)))).toEqual([job, traced]);
});

it("a job stores bytes for a key only if it has one", () => {
  const keyed = { ...job, priority: -3, key: "ann\xff", holdsKey: true };
  // A zero for the missing trace context, the length of the key, and the key.
  expect(encodeJob(keyed).length).toBe(encodeJob(job).length + 1 + 1 + 4);
  expect(decodeJob(encodeJob(keyed))).toEqual(keyed);
});
