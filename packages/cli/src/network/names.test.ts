import { expect, test } from "vitest";
import { refuseShortId } from "./names.ts";

test("a change needs a name, or four digits of an id", () => {
  for (const text of ["DB", "db1", "#db1…"])
    expect(() => refuseShortId(text, "db")).toThrow("too short");
  for (const text of ["db", "DB12"]) expect(() => refuseShortId(text, "db")).not.toThrow();
});
