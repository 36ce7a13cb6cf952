import { inspect } from "node:util";
import fc from "fast-check";
import { expect, test } from "vitest";
import { MosaikError } from "../error.ts";
import { redactError, redactFacts } from "./redact-error.ts";
import { summarizeValue } from "./summarize-value.ts";

const secret = "sk_live_123";
const withFields = (fields: object) => Object.assign(new Error("402"), fields);
const failure = withFields({ config: { headers: { Authorization: secret } } });
const shown = (value: unknown) => inspect(value, { depth: null, showHidden: true, getters: true });

class Agent {
  readonly maxSockets = 4;
  readonly sockets = { [`example.com:443:${secret}`]: [] };
}

class PrivateError extends Error {
  readonly #request = { key: secret, port: 443 };

  get request(): object {
    return this.#request;
  }

  override toString(): string {
    return JSON.stringify(this.#request);
  }

  toJSON(): object {
    return this.#request;
  }
}

test("a copy keeps the class, the shape, its own primitive fields, and numbers and booleans", () => {
  const response = {
    status: 402,
    ok: false,
    data: { codes: [51, "funds"] },
    body: Uint8Array.of(1),
  };
  const error = Object.assign(new RangeError("declined"), { code: "E402", response });
  const copy = Object(redactError(error));
  expect(copy).toBeInstanceOf(RangeError);
  expect([copy.message, copy.stack]).toEqual(["declined", error.stack]);
  expect({ ...copy }).toEqual({
    code: "E402",
    response: { status: 402, ok: false, data: { codes: [51, "[omitted]"] }, body: "[omitted]" },
  });
  expect(error.response.data.codes).toEqual([51, "funds"]);
});

test.each<[string, unknown]>([
  ["a cause", new Error("outer", { cause: failure })],
  ["a cause that is a request", new Error("outer", { cause: { url: `/?key=${secret}` } })],
  ["an AggregateError", new AggregateError([failure])],
  ["the cause of our own error", new MosaikError("CLOSED", "", { cause: failure })],
  ["the data of our own error", new MosaikError("CLOSED", "", { data: { all: [failure] } })],
  ["a plain object", { ...failure }],
  ["an object without a prototype", Object.assign(Object.create(null), failure)],
  ["a list", [failure]],
  ["a URL", withFields({ url: new URL(`https://example.com/?key=${secret}`) })],
  ["a map", withFields({ headers: new Map([["key", secret]]) })],
  ["a symbol", withFields({ [Symbol("request")]: { secret } })],
  ["the keys below an instance", withFields({ agent: new Agent() })],
  ["a closure", withFields({ toJSON: () => secret })],
  ["a private field", new PrivateError("402")],
])("no credential gets through %s", (_, thrown) => {
  const copy = redactError(thrown);
  expect(shown(copy) + JSON.stringify(copy) + String(copy)).not.toContain(secret);
});

test("getters that need the original still work", () => {
  expect(Object(redactError(new PrivateError())).request).toEqual({ key: "[omitted]", port: 443 });
  const response = new Response(null, { status: 402 });
  const aborted = Object.assign(new DOMException("too late", "TimeoutError"), { response });
  const { name, message, code, response: copied } = Object(redactError(aborted));
  expect([name, message, code, copied.status]).toEqual(["TimeoutError", "too late", 23, 402]);
});

test("an error with nothing to omit is not copied", () => {
  const cause = new MosaikError("REJECTED", "no", { data: { reason: { name: "full" } } });
  const error = new Error("outer", { cause });
  expect(redactError(error)).toBe(error);
});

test("the errors inside facts and summaries are redacted, and other text is kept", () => {
  const facts = { peer: { name: "ann" }, attempts: [{ failure }] };
  for (const text of [shown(redactFacts(facts)), summarizeValue(facts, 1_000)]) {
    expect(text).toContain("ann");
    expect(text).not.toContain(secret);
  }
});

test("circles, endless causes and revoked proxies end", () => {
  const circle = { config: {} };
  circle.config = { circle, again: circle, secret };
  const endless = (): Error => Object.defineProperty(new Error("more"), "cause", { get: endless });
  const { proxy, revoke } = Proxy.revocable({}, {});
  revoke();
  for (const thrown of [withFields(circle), endless(), proxy, withFields({ proxy })])
    expect(shown(redactError(thrown))).not.toContain(secret);
});

test("no text inside any field is kept", () => {
  const values = [fc.constant(secret), fc.integer()];
  const parts = fc.anything({
    values,
    key: fc.string(),
    withMap: true,
    withSet: true,
    withNullPrototype: true,
  });
  fc.assert(
    fc.property(
      parts,
      (part) => !shown(redactError(withFields({ request: { part } }))).includes(secret),
    ),
  );
});
