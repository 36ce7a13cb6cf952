import { expect, it } from "vitest";
import { jobBatchBytes } from "../config.ts";
import { type PendingReport, PendingReports } from "./pending-reports.ts";
import { RunLog } from "./run-log.ts";

function completion(token: number, registrationId = 1): PendingReport {
  const report = { kind: "completed", id: "job", token, output: null } as const;
  return { registrationId, report, attempt: 1, sends: 0 };
}

function stepResult(token: number, bytes: number) {
  const output = new Uint8Array(bytes);
  const change = { name: "step", kind: "step", state: "completed", output } as const;
  return { registrationId: 1, step: { id: "job", token, change }, confirmed: () => {} };
}

it("a report is sent until it is confirmed, and only for its own registration", () => {
  const reports = new PendingReports();
  reports.add(completion(7, 1));
  reports.add(completion(8, 2));
  reports.nextBatch(1);
  expect(reports.confirm(reports.nextBatch(1), [])).toEqual([{ ...completion(7), sends: 2 }]);
  expect(reports.nextRegistrationId).toBe(2);
});

it("an answer does not confirm a report that was added during the request", () => {
  const reports = new PendingReports();
  reports.add(completion(7));
  const batch = reports.nextBatch(1);
  reports.add(completion(7));
  expect(reports.confirm(batch, [])).toEqual([]);
  expect(reports.runCount).toBe(1);
});

it("a run whose step was not applied is reported again with that step", () => {
  const reports = new PendingReports();
  reports.addStep(stepResult(7, 1));
  reports.add(completion(7));
  reports.confirm(reports.nextBatch(1), [null]);
  const { runs, steps } = reports.nextBatch(1);
  expect([runs.length, steps.length]).toEqual([1, 1]);
});

it("a large step result takes turns with the reports of runs", () => {
  const reports = new PendingReports();
  reports.addStep(stepResult(7, jobBatchBytes));
  reports.add(completion(8));
  expect(reports.nextBatch(1)).toMatchObject({ runs: [], steps: [{ step: { token: 7 } }] });
  expect(reports.nextBatch(1)).toMatchObject({ runs: [{ report: { token: 8 } }], steps: [] });
});

it("the report of a run does not overtake its log", () => {
  const reports = new PendingReports();
  for (let token = 1; token <= 200; token++) {
    const log = new RunLog("job", token);
    log.add({ atMs: 0, attempt: 1, text: "x".repeat(jobBatchBytes / 128) });
    reports.addLog(1, log);
  }
  reports.add(completion(200));
  reports.add(completion(1));
  expect(reports.nextBatch(1).runs).toMatchObject([{ report: { token: 1 } }]);
});
