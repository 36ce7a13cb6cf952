import { expect, test } from "vitest";
import { samples } from "../../test/operations/samples.ts";
import type { Problem } from "./health/problem.ts";
import { formatMetrics, formatProblems } from "./prometheus.ts";

test("labels chosen by peers cannot end the quotes or the line", () => {
  const metrics = {
    mosaik_x: {
      kind: "gauge" as const,
      help: "a\nb",
      unit: "x",
      label: "stream",
      numbers: { 'a"} 1\nmosaik_y 2\\': 3 },
      distributions: {},
    },
  };
  expect([...samples(formatMetrics([{ labels: {}, metrics }])).values()]).toEqual([3]);
});

test("the verdict has a sample for each current problem, and their number even if there are none", () => {
  const problem: Problem = {
    id: "1",
    severity: "error",
    title: "ledger cannot commit",
    evidence: "1 of 3 voters are present",
    remedy: 'start "b"',
    since: new Date(1),
    endedAt: undefined,
    subject: { kind: "group", id: "g" },
    causedBy: [],
  };
  expect(samples(formatProblems({ problems: [problem] }))).toEqual(
    new Map([
      ['mosaik_problem{severity="error",title="ledger cannot commit",remedy="start \\"b\\""}', 1],
      ['mosaik_problems{severity="error"}', 1],
      ['mosaik_problems{severity="warning"}', 0],
      ['mosaik_problems{severity="notice"}', 0],
    ]),
  );
  expect(samples(formatProblems({ problems: [] })).size).toBe(3);
});
