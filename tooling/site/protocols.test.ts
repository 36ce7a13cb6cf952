import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { allExamples, withExamples } from "./src/wire-examples.ts";

const page = join(import.meta.dirname, "../../docs/reference/protocols.md");

test("the bytes on the page of the protocols are those that nodes send (vitest -u writes them)", async () => {
  await expect(await withExamples(readFileSync(page, "utf8"))).toMatchFileSnapshot(page);
});

test("the test vectors are the bytes that nodes send (vitest -u writes them)", async () => {
  await expect(await allExamples()).toMatchFileSnapshot("wire-examples.txt");
});
