import fc from "fast-check";
import { expect, it, test } from "vitest";
import { createLogger, silentLogger } from "./log.ts";
import { sanitizeJson, sanitizeText } from "./sanitize.ts";

it("a silent log takes everything and is its own child", () => {
  silentLogger.error("words", { fact: 1 });
  silentLogger.warn("words");
  silentLogger.info("words");
  silentLogger.debug("words");
  expect(silentLogger.child("part")).toBe(silentLogger);
});

it("a created log passes on the level, the name of the part, the message and its facts", () => {
  const lines: unknown[] = [];
  const log = createLogger((...line) => lines.push(line));
  log.error("broken", { n: 1 });
  log.child("part").child("inner").debug("detail");
  expect(lines).toEqual([
    ["error", "mosaik", "broken", { n: 1 }],
    ["debug", "mosaik:part:inner", "detail", {}],
  ]);
});

const steering = /(?!\p{Join_C})[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cs}]/u;
const anything = fc.string({ unit: "binary" });

test("a printable text has nothing that steers a terminal, and is one line", () => {
  fc.assert(fc.property(anything, (text) => !steering.test(sanitizeText(text))));
  expect(sanitizeText("a\u001b]0;owned\u0007\u009b2J\u202etxt\r\n")).not.toMatch(steering);
});

test("line breaks and tabs are escaped visibly", () => {
  expect(sanitizeText("bad row\r\n\tat 3")).toBe(String.raw`bad row\r\n\tat 3`);
});

test("what is printable stays as it is", () => {
  expect(sanitizeText("sensor-1 日本語 é €")).toBe("sensor-1 日本語 é €");
  const joined = "می\u200cخواهم PDF\u200cها 👩\u200d🎨 ❤\ufe0f\u200d🔥";
  expect([sanitizeText(joined), sanitizeJson(joined)]).toEqual([joined, joined]);
  expect(sanitizeText("ad\u200dmin\u200c م\u202eم")).toBe("ad\ufffdmin\ufffd م\ufffdم");
});

test("escaped JSON steers nothing and means the same", () => {
  fc.assert(
    fc.property(fc.jsonValue(), anything, (value, text) => {
      const escaped = sanitizeJson(JSON.stringify({ value, text }, undefined, 2));
      expect(escaped.replaceAll("\n", "")).not.toMatch(steering);
      expect(JSON.parse(escaped)).toEqual(JSON.parse(JSON.stringify({ value, text })));
    }),
  );
});
