import { expect, test } from "vitest";
import { errorPages } from "./error-pages.ts";

test("every explanation says what happened and what to do", () => {
  for (const [code, { meaning, hint }] of errorPages) {
    expect(code).toMatch(/^[A-Z]+(_[A-Z]+)*$/);
    expect(meaning).toMatch(/\.$/);
    expect(hint).not.toMatch(/^$|\.$/);
  }
});
