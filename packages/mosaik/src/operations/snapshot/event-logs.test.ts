import type { ClientReport, ReportedView } from "@mosaik/store/internal";
import { expect, test } from "vitest";
import { logUseOf } from "./event-logs.ts";

const log = { name: "sales", nextOffset: 100 };
const client: ClientReport = { state: "served", reads: 0, writes: 0, flows: [] };

function viewsOf(differs: Partial<ReportedView>) {
  const view = { name: "revenue", from: "sales", ready: true, entries: 1, missed: 0, ...differs };
  return logUseOf(log, [{ peer: "a", dataClient: client, views: [view] }]).views;
}

test.each([
  ["does not report its lag", { nextOffset: 60 }, 40],
  ["has not seen the log grow", { nextOffset: 60, lag: 0 }, 40],
  ["has reported after the log was read", { nextOffset: 110, lag: 2 }, 2],
  ["is ahead of the log, and does not report its lag", { nextOffset: 110 }, undefined],
  ["has stopped before a rollback", { nextOffset: 110, lag: 0, error: "INTERNAL" }, undefined],
])("the lag of a view that %s", (_, view, lag) => {
  expect(viewsOf(view).map((one) => one.lag)).toEqual([lag]);
});

test("the views of another log, and of a stream with the log's name, are left out", () => {
  expect([...viewsOf({ from: "refunds", nextOffset: 1 }), ...viewsOf({})]).toEqual([]);
});

test("a node that cannot report recorders is told from a node that has none", () => {
  const recorder = { stream: "till", state: "running", producers: 1, backlogBytes: 0 } as const;
  const recorders = ["sales", "refunds"].map((log) => ({ ...recorder, log }));
  const use = logUseOf(log, [
    { peer: "older", dataClient: client, views: [] },
    { peer: "idle", dataClient: { ...client, recorders: [] }, views: [] },
    { peer: "relay", dataClient: undefined, views: undefined },
    { peer: "busy", dataClient: { ...client, recorders }, views: [] },
  ]);
  expect(use.recorders).toEqual([{ peer: "busy", log: "sales", ...recorder }]);
  expect(use.unreported).toEqual(["older"]);
});
