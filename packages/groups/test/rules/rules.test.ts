import { readFileSync } from "node:fs";
import { misfits } from "@mosaik/simulator/plant";
import { expect, it } from "vitest";
import { brokenRules } from "./broken-rules.ts";

it("each test that RULES.md names has a bug that it must notice, and no other test has", () => {
  const page = readFileSync(new URL("../../src/raft/RULES.md", import.meta.url), "utf8");
  const named = [...page.matchAll(/^## (R\d+)\..*?^- Test: (.*?)$/gms)].flatMap(
    ([, rule, tests = ""]) => tests.split(", ").map((test) => `${rule} ${test}`),
  );
  const broken = brokenRules.map(({ rule, test }) => `${rule} \`${test}\``);
  expect(new Set(broken)).toEqual(new Set(named));
});

it("every patch that breaks a rule matches exactly one place in the sources", {
  tags: "slow",
}, () => {
  expect(misfits(brokenRules.map(({ rule, patches }) => ({ name: rule, patches })))).toEqual([]);
});
