import { expect, it } from "vitest";
import { errorCodes } from "./error-codes.ts";
import { brokenAt } from "./fixture.ts";

const list = "packages/primitives/src/error-codes.ts";
const sound = {
  [list]: 'export type ErrorCode =\n/** Stop using it. */\n| "CLOSED"',
  "packages/streams/src/a.ts": 'throw new MosaikError("CLOSED", "the producer is closed");',
};

it("finds a code without a doc comment, and a code that only tests throw", () => {
  expect(brokenAt(errorCodes, sound)).toEqual([]);
  const undocumented = { ...sound, [list]: 'export type ErrorCode =\n| "CLOSED"' };
  expect(brokenAt(errorCodes, undocumented)).toEqual([`${list}:2`]);
  const unused = {
    ...sound,
    [list]: `${sound[list]}\n/** Split it. */\n| "TOO_LARGE"`,
    "packages/streams/src/a.test.ts": 'throw new MosaikError("TOO_LARGE", "too large");',
  };
  expect(brokenAt(errorCodes, unused)).toEqual([`${list}:5`]);
});

it.each([
  'if (reply.code === "SHUT_DOWN") return;',
  'expect(error).toMatchObject({ code: "SHUT_DOWN" });',
  'expect(error.code).toBe("SHUT_DOWN");',
  "/** @throws `SHUT_DOWN` */",
])("finds a code that does not exist in %s", (text) => {
  const file = "packages/streams/test/b.test.ts";
  expect(brokenAt(errorCodes, { ...sound, [file]: text })).toEqual([`${file}:1`]);
  for (const code of ["CLOSED", "ENOENT"]) {
    const fine = text.replace("SHUT_DOWN", code);
    expect(brokenAt(errorCodes, { ...sound, [file]: fine })).toEqual([]);
  }
});
