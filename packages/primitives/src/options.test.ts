import { expect, test } from "vitest";
import { checkOptions, hideOptions, readTuning } from "./options.ts";

const known = { allow: true, peers: true, secret: true, timeoutMs: true, maxConcurrent: true };
const check = (options: unknown) => () => checkOptions("serve()", options, known);

test("known options pass, and so do no options", () => {
  expect(check({ allow: undefined, timeoutMs: 5 })).not.toThrow();
  expect(check(undefined)).not.toThrow();
});

test.each([
  ["admit", "allow"],
  ["where", "peers"],
  ["secrets", "secret"],
  ["secert", "secret"],
  ["peesr", "peers"],
  ["timeout", "timeoutMs"],
  ["timeoutMS", "timeoutMs"],
  ["concurrency", "maxConcurrent"],
])("the unknown option %s is refused, and %s is suggested", (given, meant) => {
  expect(check({ [given]: true })).toThrow(
    new TypeError(`serve() has no option "${given}": did you mean "${meant}"?`),
  );
});

test("all options are listed if none is close", () => {
  expect(check({ colour: "red" })).toThrow(
    'serve() has no option "colour": its options are allow, peers, secret, timeoutMs, maxConcurrent',
  );
});

test("a name that every object inherits is not an option", () => {
  expect(check({ toString: true })).toThrow('no option "toString"');
});

test.each([null, 5, "fast", [], () => true])("%s is refused in place of options", (options) => {
  expect(check(options)).toThrow("the options of serve() must be an object");
});

test("a promise of options is refused, because its rules would be dropped", () => {
  expect(check(Promise.resolve({ allow: () => false }))).toThrow("got a promise: await it first");
});

test("a Map of options is refused", () => {
  expect(check(new Map([["allow", () => false]]))).toThrow("must be a plain object");
});

test.each(["false", 0, null])("%j is refused for a switch", (loopback) => {
  expect(() => checkOptions("diagnostics", { loopback }, { loopback: "boolean" })).toThrow(
    'the option "loopback" of diagnostics must be true or false',
  );
});

test("a string is refused for a time", () => {
  expect(check({ timeoutMs: "5" })).toThrow(
    new TypeError(
      'the option "timeoutMs" of serve() must be a number of milliseconds, got a string',
    ),
  );
});

test("a hidden option has its default and its check, but no message offers it", () => {
  const defaults = hideOptions({ dialMs: 5, backlog: 7 }, ["backlog"]);
  const read = (tuning: object) => readTuning("tuning", tuning, defaults);
  expect(read({})).toEqual({ dialMs: 5, backlog: 7 });
  expect(read({ backlog: 1 })).toEqual({ dialMs: 5, backlog: 1 });
  expect(() => read({ backlog: 0 })).toThrow(RangeError);
  expect(() => read({ backlogs: 1 })).toThrow(/its options are dialMs$/);
});
