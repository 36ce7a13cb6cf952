import { expect, test } from "vitest";
import { memberRow } from "./show.ts";

test("a member that nobody hears is not shown as up to date", () => {
  const member = {
    id: "1",
    peer: "a",
    kind: "data",
    role: "voter",
    voting: true,
    lag: 0,
    own: undefined,
  } as const;
  expect(memberRow({ ...member, bonded: true }).trails).toBe(0);
  expect(memberRow({ ...member, bonded: false }).trails).toBeUndefined();
});
