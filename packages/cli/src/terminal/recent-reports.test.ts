import type { NodeReport } from "mosaik/operations";
import { expect, test } from "vitest";
import { RecentReports } from "./recent-reports.ts";

test("a report is compared with one that is five seconds older, or else with the first", () => {
  const recent = new RecentReports();
  const compared = [0, 2, 2, 4, 6, 8, 10].map((second) => {
    const report = { peer: "a", readAt: new Date(second * 1_000) } as NodeReport; // nothing else is used
    return recent.add([report])[0]?.readAt?.getUTCSeconds();
  });
  expect(compared).toEqual([undefined, 0, 0, 0, 0, 2, 4]);
});
