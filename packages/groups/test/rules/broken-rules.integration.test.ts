import { expect, it } from "vitest";
import { brokenRules } from "./broken-rules.ts";
import { failuresWith } from "./run-broken.ts";

// These check the tests rather than the product. On every change, the same tests run without the bugs.
for (const broken of brokenRules) {
  const { rule, test, bug } = broken;
  it(`${rule}: ${test} fails if a member ${bug}`, { tags: "nightly" }, async ({ signal }) => {
    expect(await failuresWith(broken, signal)).not.toEqual([]);
  });
}
