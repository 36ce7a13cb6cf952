import { MosaikError } from "@mosaik/primitives";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { libp2pLog, libp2pLoggers, logLine } from "./log.ts";

const anyText = fc
  .array(fc.integer({ min: 0, max: 0x10ffff }))
  .map((points) => String.fromCodePoint(...points));

describe("a log line", () => {
  it("tells the message and each fact", () => {
    const error = new MosaikError("CLOSED", "no", { cause: new Error("because") });
    const facts = { peer: "ab", reason: "too slow", count: 3, bytes: new Uint8Array(4), error };
    expect(logLine("a peer left", facts)).toBe(
      'a peer left peer=ab reason="too slow" count=3 bytes="4 bytes" ' +
        'error="CLOSED: no <- because"',
    );
    expect(logLine("words")).toBe("words");
  });

  it("has room for the remedy of a long error, and marks what it cuts", () => {
    const error = new MosaikError("CONFLICT", `${"a reason, ".repeat(60)}so do this`);
    expect(logLine("failed", { error })).toMatch(/so do this"$/);
    expect(logLine("failed", { text: "x".repeat(5_000), next: 1 })).toMatch(/x… next=1$/);
    expect(logLine("x".repeat(5_000))).toMatch(/x…$/);
  });

  it("shows a line break in an error as one escape", () => {
    const error = new Error("bad row\nat 3");
    expect(logLine("failed", { error })).toContain(String.raw`bad row\nat 3"`);
  });

  it("leaves out what is secret", () => {
    const facts = { secret: "abc", readKey: "def", seeds: ["mosaik:pGduZXR3b3JrZWxvY2FsZXNlZWRz"] };
    const line = logLine("starts", facts);
    expect(line).not.toMatch(/abc|def|pGdu/);
    expect(line).toContain("secret=(hidden) readKey=(hidden)");
  });

  it("is one short line that steers no terminal, whatever the facts are", () => {
    fc.assert(
      fc.property(anyText, fc.anything({ withBigInt: true }), (text, fact) => {
        const line = logLine(text, { [text]: fact, fact: text });
        expect(line).not.toMatch(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u);
        expect(line.length).toBeLessThanOrEqual(2_048);
      }),
    );
  });
});

it("leaves the environment alone, which child processes inherit", () => {
  const log = libp2pLog();
  const { namespaces } = log;
  const before = { ...globalThis.process?.env };
  log.namespaces = "mosaik:*:error,mosaik:*:warn";
  expect({ ...globalThis.process?.env }).toEqual(before);
  log.namespaces = namespaces;
});

it("enables the loggers of libp2p at run time", () => {
  const log = libp2pLog();
  const { namespaces } = log;
  const logger = libp2pLoggers.forComponent("libp2p:example").newScope("part");
  log.namespaces = "libp2p:example:*";
  expect(logger.enabled).toBe(true);
  log.namespaces = "";
  expect(logger.enabled).toBe(false);
  log.namespaces = namespaces;
});
