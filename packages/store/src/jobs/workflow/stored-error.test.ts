import { MosaikError, PermanentError } from "@mosaik/primitives";
import { decodeUtf8, encodeUtf8 } from "@mosaik/primitives/internal";
import { expect, test, vi } from "vitest";
import { describeFailure } from "../failure.ts";
import { formatLine } from "../worker/run-log.ts";
import { decodeStepError, encodeStepError } from "./stored-error.ts";

const long = "x".repeat(3_000);

test.each([
  [["message"], new Error(long)],
  [["body"], { code: 402, body: long }],
  [["errors"], new AggregateError(Array.from({ length: 8 }, () => new Error("no")))],
  [[], { message: "only the stack is long", stack: long }],
])("a warning names the parts of an error that are not stored: %j", (parts, thrown) => {
  const warn = vi.fn();
  encodeStepError(thrown, { warn }, { queue: "orders", id: "1", step: "charge" });
  expect(warn.mock.calls.map(([, facts]) => facts.cut)).toEqual(
    parts.map((part) => expect.stringContaining(part)),
  );
});

const secret = "sk_live_123";
const encode = (thrown: unknown) =>
  encodeStepError(thrown, { warn: () => {} }, { queue: "orders", id: "1", step: "charge" });
const copyOf = (thrown: unknown) => Object(decodeStepError(encode(thrown)));

const config = { headers: { Authorization: secret } };
const failure = Object.assign(new Error("402"), {
  code: "ERR_BAD_REQUEST",
  detail: "",
  config,
  response: { status: 402, data: { code: "declined", retry: false } },
  seats: ["2A"],
  url: new URL(`https://example.com/?key=${secret}`),
  body: Buffer.from(secret),
  toJSON: () => ({ config }),
});

test.each<[string, unknown]>([
  ["an error", failure],
  ["a plain object", { config }],
  ["a cause that is a request", new Error("no", { cause: { url: `/?key=${secret}` } })],
  ["the cause of a PermanentError", new PermanentError("no", { cause: failure })],
  ["an error in a field of a PermanentError", Object.assign(new PermanentError(), { failure })],
  ["a member of an AggregateError", new AggregateError([failure, { config }])],
])("no credential is stored from %s", (_, thrown) => {
  expect(decodeUtf8(encode(thrown))).not.toContain(secret);
  expect(describeFailure(thrown)).not.toContain(secret);
});

test("the log of a job has no credential from an error inside a value", () => {
  expect(formatLine([failure, { failure }])).not.toContain(secret);
});

test("a copy has the primitive fields of its error, and the numbers and booleans inside the others", () => {
  const { code, detail, response, seats } = copyOf(failure);
  expect([code, detail, response.status, response.data.retry, seats.length]).toEqual([
    "ERR_BAD_REQUEST",
    "",
    402,
    false,
    1,
  ]);
});

test("reading omitted text throws, and names the field and the remedy", () => {
  // An outer step stores the copy once more.
  for (const copy of [copyOf(failure), copyOf(copyOf(failure))]) {
    expect(() => copy.response.data.code).toThrow(/^response\.data\.code .* inside the step/);
    expect(() => copy.seats.includes("2A")).toThrow(TypeError);
    expect(() => ({ ...copy.response.data })).toThrow(TypeError);
  }
  expect(() => copyOf(failure).url).toThrow(TypeError);
  expect(() => copyOf(failure).body).toThrow(TypeError);
});

test("a copy can be logged as JSON", () => {
  expect(JSON.parse(JSON.stringify(copyOf(failure)))).toMatchObject({
    response: { status: 402, data: { code: "[omitted]", retry: false } },
    seats: ["[omitted]"],
  });
});

test("a logger can look for the message of each field of a copy, as pino does", () => {
  const thrown = Object.assign(new Error("402"), { raw: { message: "declined", status: 402 } });
  const copy = copyOf(thrown);
  expect(Object.values(copy).map((field) => Object(field).message)).toEqual([]);
  expect(copy.raw.status).toBe(402);
  expect(() => copy.raw.message).toThrow(TypeError);
});

test.each([
  Object.assign(new PermanentError("taken"), { data: { seats: ["2A", ""] } }),
  new MosaikError("REJECTED", "taken", { data: { seats: ["2A", ""] } }),
  Object.assign(new Error("taken"), { name: "DeclaredError", data: { seats: ["2A", ""] } }),
])("a $name keeps its plain data, also in the copy of a copy", (error) => {
  expect(copyOf(copyOf(error)).data).toEqual({ seats: ["2A", ""] });
});

test("a record without a list of omitted fields keeps all its text", () => {
  const fields = { response: { code: "declined", hint: "" } };
  const stored = encodeUtf8(JSON.stringify({ name: "Error", message: "402", fields }));
  expect({ ...decodeStepError(stored) }).toEqual(fields);
});
