import { describe, expect, it } from "vitest";
import {
  fail,
  InvariantError,
  inspectable,
  invariant,
  isMosaikError,
  MosaikError,
  ok,
} from "./error.ts";

describe("MosaikError", () => {
  it("carries its code, facts and cause", () => {
    const cause = new Error("below");
    const error = new MosaikError("NO_QUORUM", "words", {
      cause,
      data: { count: 1 },
    });
    expect(error).toBeInstanceOf(Error);
    expect(error).toMatchObject({ name: "MosaikError", code: "NO_QUORUM", message: "words" });
    expect(error).toMatchObject({ cause, retryable: true, data: { count: 1 } });
  });

  it("is not retryable, has no facts and no cause unless told", () => {
    const error = new MosaikError("CLOSED", "words");
    expect(error).toMatchObject({ retryable: false, data: {} });
    expect("cause" in error).toBe(false);
  });
});

describe("isMosaikError", () => {
  it("knows one by its brand, of any copy of the package", () => {
    const other = Object.defineProperty(new Error("copy"), Symbol.for("mosaik.error"), {});
    expect(isMosaikError(other)).toBe(true);
    expect(isMosaikError(new Error("another"))).toBe(false);
    for (const value of [null, undefined, "text", 1]) expect(isMosaikError(value)).toBe(false);
  });

  it("compares the code where one is named", () => {
    const error: unknown = new MosaikError("CLOSED", "words");
    expect(isMosaikError(error, "CLOSED")).toBe(true);
    expect(isMosaikError(error, "TOO_LARGE")).toBe(false);
  });

  it("compares the detail if one is named", () => {
    const error: unknown = new MosaikError("WRONG_NETWORK", "words", { detail: "wrong-secret" });
    expect(isMosaikError(error, "WRONG_NETWORK")).toBe(true);
    expect(isMosaikError(error, "WRONG_NETWORK", "wrong-secret")).toBe(true);
    expect(isMosaikError(error, "WRONG_NETWORK", "different-network")).toBe(false);
  });

  it("does not compile with a misspelt code, or with the detail of another code", () => {
    const error: unknown = new MosaikError("CLOSED", "words");
    // @ts-expect-error: there is no such code
    expect(isMosaikError(error, "CLOSE")).toBe(false);
    // @ts-expect-error: the detail belongs to WRONG_NETWORK
    expect(isMosaikError(error, "CLOSED", "wrong-secret")).toBe(false);
  });

  it("takes nothing that a codec can decode for one", () => {
    expect(isMosaikError(JSON.parse('{"code":"CLOSED","mosaik.error":true}'))).toBe(false);
  });
});

describe("invariant", () => {
  it("throws where the rule does not hold, and says which", () => {
    expect(() => invariant(true, "rule")).not.toThrow();
    expect(() => invariant(false, "terms only grow")).toThrow(InvariantError);
    expect(() => invariant(false, "terms only grow")).toThrow("terms only grow");
  });
});

it("a result is a value or an error", () => {
  expect(ok(1)).toEqual({ ok: true, value: 1 });
  expect(fail("why")).toEqual({ ok: false, error: "why" });
});

it("instanceof accepts the error of another copy of the class, but not for a subclass", () => {
  class Special extends MosaikError {}
  const ofAnotherCopy = Object.assign(new Error("closed"), { [Symbol.for("mosaik.error")]: true });
  expect(ofAnotherCopy instanceof MosaikError).toBe(true);
  expect(new Error("plain") instanceof MosaikError).toBe(false);
  expect(new MosaikError("CLOSED", "closed") instanceof Special).toBe(false);
  expect(new Special("CLOSED", "closed") instanceof Special).toBe(true);
});

it("a thrown value is replaced only if examining it throws", () => {
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  const circular = new Error("circular");
  circular.cause = circular;
  for (const value of [undefined, null, "text", Symbol("symbol"), { code: 1 }, circular]) {
    expect(inspectable(value)).toBe(value);
  }
  const withoutStack = Object.defineProperty(new Error("no stack"), "stack", {
    get: () => String(proxy),
  });
  const bare = Object.assign(Object.create(null), { code: 1 });
  const hostile = [proxy, bare, withoutStack, new Error("outer", { cause: proxy })];
  expect(hostile.map((value) => String(inspectable(value)))).toEqual([
    "Error: the thrown value cannot be inspected",
    'Error: the thrown value cannot be inspected: {"code":1}',
    "Error: the thrown value cannot be inspected: no stack",
    "Error: the thrown value cannot be inspected: outer",
  ]);
  expect(isMosaikError(proxy)).toBe(false);
});
