import { PassThrough } from "node:stream";
import fc from "fast-check";
import { expect, test } from "vitest";
import { formats } from "../config/options.ts";
import { type Environment, processEnvironment } from "../environment.ts";
import { jsonOf, notice, Printer } from "./printer.ts";

/**
 * Characters that can control a terminal: control characters except newlines, formatting,
 * surrogates.
 */
const steering = /(?!\p{Join_C})[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Cs}]/u;
const hostile = fc.oneof(
  fc.string({ unit: "binary" }),
  fc.constantFrom(
    "\u001b[2J\u001b]0;owned\u0007",
    "\u009b31m",
    "\u202egnp.exe\u2066",
    "a\r\nb\u0008\u2028",
    "\u001b]8;;http://evil\u001b\\click\u001b]8;;\u001b\\",
    "\u{E0041}\u{FEFF}\u200d",
  ),
);

function terminal(columns: number): {
  readonly environment: Environment;
  readonly written: () => string;
} {
  const output = Object.assign(new PassThrough(), { isTTY: true, columns });
  const chunks: Buffer[] = [];
  output.on("data", (chunk: Buffer) => chunks.push(chunk));
  const environment: Environment = {
    stdin: new PassThrough(),
    stdout: output,
    stderr: output,
    env: { NO_COLOR: "1" },
    cwd: ".",
    signal: new AbortController().signal,
  };
  return { environment, written: () => Buffer.concat(chunks).toString("utf8") };
}

test("text of peers cannot control the terminal, in any format", () => {
  fc.assert(
    fc.property(
      fc.array(fc.record({ id: hostile, name: hostile }), { maxLength: 4 }),
      fc.constantFrom(...formats),
      fc.integer({ min: 10, max: 200 }),
      (rows, output, columns) => {
        const { environment, written } = terminal(columns);
        const printer = new Printer(environment, { color: true, output });
        const shown = [
          { title: "ID", of: (row: { id: string }) => row.id },
          { title: "NAME", of: (row: { name: string }) => row.name },
        ];
        printer.list("rows", rows, shown);
        for (const row of rows) {
          printer.item(
            row,
            () => [{ text: row.name }],
            () => row.name,
          );
          printer.one(row, () => [[{ text: row.id }]], row.id);
          notice(environment, {}, row.name);
        }
        expect(written().replaceAll("\n", "")).not.toMatch(steering);
      },
    ),
  );
});

test("JSON keeps the exact values", () => {
  fc.assert(
    fc.property(hostile, (name) => {
      const { environment, written } = terminal(80);
      new Printer(environment, { color: true, json: true }).one({ name }, () => []);
      expect(JSON.parse(written())).toEqual({ v: 1, name: JSON.parse(JSON.stringify(name)) });
    }),
  );
});

test("prints bytes of any type as base64, and the other values that JSON lacks", () => {
  const bytes = [Buffer.from("hi"), Uint8Array.of(104, 105), Uint8Array.of(104, 105).buffer];
  expect(jsonOf({ bytes, more: new Set([1n]) })).toBe(
    '{"bytes":["aGk=","aGk=","aGk="],"more":["1"]}',
  );
});

test("a continuous output waits until its reader has caught up", async () => {
  const stdout = new PassThrough({ highWaterMark: 1 });
  const printer = new Printer(
    { ...processEnvironment(new AbortController().signal), stdout },
    { color: false },
  );
  printer.value("a message");
  const isFull = printer.drained().then(() => stdout.writableNeedDrain);
  void printer.drained();
  expect(stdout.listenerCount("drain")).toBe(1);
  setImmediate(() => stdout.resume());
  expect(await isFull).toBe(false);
});
