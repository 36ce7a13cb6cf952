import { expect, it, vi } from "vitest";
import { senderOf } from "../../src/postgres/drivers.ts";

it("a lazy query starts before the caller can commit", () => {
  const then = vi.fn();
  void senderOf("add()", () => ({ then }))({ sql: "INSERT", parameters: [] });
  expect(then).toHaveBeenCalledOnce();
});

it("an object of an unknown library is refused, although its method has a known name", () => {
  const run = async () => [];
  for (const handle of [{ query: run }, { execute: run }, { raw: run }, { unsafe: run }])
    expect(() => senderOf("add()", handle)).toThrow(/or a function \(sql, parameters\)/);
});
