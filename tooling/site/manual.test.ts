// The manual stays short, and its index leads to every page.
import { readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { expect, test } from "vitest";
import { writtenPages } from "./src/manual.ts";

const pages = writtenPages();
const wordsOf = (text: string): number => text.match(/\S+/g)?.length ?? 0;
const codeBlock = /^ *```.*?^ *```/gms;
const guides = pages.filter(({ file }) => /^docs\/guides\/(?!.*-in-depth)/.test(file));

test("the written pages have at most 90,000 words in 60 pages", () => {
  expect(pages.length).toBeLessThanOrEqual(60);
  expect(wordsOf(pages.map(({ text }) => text).join("\n"))).toBeLessThanOrEqual(90_000);
});

test("the guides have at most 120 words of prose for each block of code", () => {
  const text = guides.map((guide) => guide.text).join("\n");
  const blocks = text.match(codeBlock)?.length ?? 0;
  expect(wordsOf(text.replace(codeBlock, "")) / blocks).toBeLessThanOrEqual(120);
});

test("each guide ends with what happens when something fails", () => {
  const lastHeadingOf = (text: string) => text.match(/^## .*/gm)?.at(-1);
  const others = guides.filter(({ text }) => lastHeadingOf(text) !== "## When something fails");
  expect(others.map(({ file }) => file)).toEqual([]);
});

test("the index links to every page", () => {
  const index = readFileSync(join(import.meta.dirname, "../../docs/README.md"), "utf8");
  const links = pages.map(({ file }) => posix.relative("docs", file));
  expect(links.filter((link) => link !== "README.md" && !index.includes(`](${link}`))).toEqual([]);
});

test("only the page of promises links to tests", () => {
  const linking = pages.filter(({ text }) => /\]\([^)]+\.test\.ts\)/.test(text));
  expect(linking.map(({ file }) => file)).toEqual([]);
});
