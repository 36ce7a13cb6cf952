import { expect, test } from "vitest";
import { decodeInput } from "./input-text.ts";

test("a byte order mark is dropped from each input", () => {
  const bytes = Uint8Array.of(0xef, 0xbb, 0xbf, 0x4d, 0xc3, 0xbc);
  expect([decodeInput(bytes, "a"), decodeInput(bytes, "b")]).toEqual(["Mü", "Mü"]);
});

test.each([
  ["Windows-1252", Uint8Array.of(0x4d, 0xfc, 0x6c)],
  ["UTF-16", Uint8Array.of(0xff, 0xfe, 0x4d, 0x00)],
])("%s is refused by the name of its source", (_, bytes) => {
  expect(() => decodeInput(bytes, "the file a.txt")).toThrow("the file a.txt is not UTF-8");
});
