import { checkedProblems } from "mosaik/internal";
import { expect, test } from "vitest";
import { explainedProblems, findProblemPages } from "../src/commands/problem-pages/index.ts";
import { invoke } from "./invoke.ts";

const idsFor = (query: string): string[] => findProblemPages(query).map(({ id }) => id);

test("every problem is explained in full, within 80 columns", { tags: "slow" }, async () => {
  const wordsOf = (text: string): string => text.replaceAll("**", "").replaceAll(/\s+/g, " ");
  for (const { id, severity, titles, text } of explainedProblems) {
    const { exitCode, out } = await invoke(["explain", id]);
    expect(exitCode).toBe(0);
    expect(out.split("\n")[0]).toBe(`${id} (${severity})`);
    expect(out.split("\n").filter((line) => line.length > 80)).toEqual([]);
    for (const part of [...titles, ...text]) expect(wordsOf(out)).toContain(wordsOf(part));
  }
});

test("the explanation of a problem is also printed as JSON", async () => {
  const { out } = await invoke(["explain", "stopped 5f0c91d2", "--json"]);
  expect(JSON.parse(out).problems).toMatchObject([
    {
      id: "group.no-quorum",
      see: expect.arrayContaining([expect.stringMatching(/#lost-majority$/)]),
    },
    { id: "group.no-leader", severity: "error", titles: ["GROUP has no leader"], see: [] },
  ]);
});

test("the id of every checked problem in the verdict leads to its kind", { tags: "slow" }, () => {
  for (const [kind, { prefix }] of Object.entries(checkedProblems)) {
    expect(idsFor(prefix)).toContain(kind);
    expect(idsFor(`${prefix} 5f0c91d2`)).toContain(kind);
  }
});

test.each([
  ["Handler.Failing", ["handler.failing"]],
  ["access refused", ["access.failed"]],
  ["access no address", ["access.no-address"]],
  ["reported 5f0c91d2 keeps failing in the function resize", ["handler.failing"]],
  ["reported The view totals has stopped, says a peer", ["view.stopped"]],
  ["db-2 disappeared", ["node.disappeared"]],
  ["ledger and orders keep changing their leaders", ["group.unstable"]],
  ["1 of 1 node has not been read yet", ["access.queued"]],
  ["2 of 3 nodes cannot be inspected", ["access.failed"]],
  ["Clients without an address cannot be inspected", ["access.no-address"]],
  ["ledger has split in two (split brain)", ["group.split-brain"]],
  ["No data node serves requests in the space events", ["data.unserved"]],
  ["reported The freezer 3 is too warm", []],
  ["nodes", []],
  ["constructor", []],
])("%s is explained by %j", (query, ids) => {
  expect(idsFor(query)).toEqual(ids);
});
