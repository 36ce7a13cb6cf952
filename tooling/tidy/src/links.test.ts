import { expect, it } from "vitest";
import { brokenAt } from "./fixture.ts";
import { claimsTested, linksLead } from "./links.ts";

it("links that lead to no file or heading are found", () => {
  const files = {
    "docs/a.md": "[b](b.md)\n[b](b.md#one-two)\n[up](../packages/groups)\n[web](https://a.example)",
    "docs/b.md": "# `One` two\n[a](c.md)\n[b](#two)\n[a](a.md#one) [b](#one-two)",
  };
  expect(brokenAt(linksLead, files)).toEqual(["docs/b.md:2", "docs/b.md:3", "docs/b.md:4"]);
});

it("links to missing images are found", () => {
  const files = { "docs/a.md": "![](a.png)\n![](b.svg)", "docs/a.png": "" };
  expect(brokenAt(linksLead, files)).toEqual(["docs/a.md:2"]);
});

it("claims about security without a test are found", () => {
  const text = [
    "# Security",
    "- a",
    "## What holds",
    "- b<!--test:b.test.ts-->",
    "- c",
    "- d<!--test:b.test.ts--><!--test:gone.test.ts-->",
    "## What does not hold",
    "- e",
  ].join("\n");
  const files = { "SECURITY.md": text, "b.test.ts": "" };
  expect(brokenAt(claimsTested, files)).toEqual(["SECURITY.md:5", "SECURITY.md:6"]);
});
