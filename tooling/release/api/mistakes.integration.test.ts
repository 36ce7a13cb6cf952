// Makes ordinary mistakes against the declarations that are packed, and reads what the compiler says about them.
import { join } from "node:path";
import ts from "typescript";
import { afterAll, expect, test } from "vitest";

const timeout = 120_000;

const head = `
import { defineSection } from "@mosaik/transport";
import { createNode, defineCustomMachine, defineEventLog, defineFunction, defineMachine, defineStream, defineView, sharedNode } from "mosaik";
import type { TestNode } from "mosaik/testing";
import { z } from "zod";
declare const node: TestNode;
const sale = z.object({ city: z.string(), cents: z.number() });
const Sales = defineEventLog("sales", { schema: sale });
const Live = defineStream("sales", { schema: sale });
const Quote = defineFunction("quote", { input: z.object({ symbol: z.string() }), output: z.number() });
const Count = defineFunction("count", { output: z.number() });
`;

const program = `
defineMachine("seats", {
  version: 2,
  initial: () => ({ owners: new Map<string, string>() }),
  commands: { book: z.object({ seat: z.string(), guest: z.string() }) },
  apply: { book: (state, { seat, guest }) => state.owners.set(seat, guest).size },
  query: { owner: (state, seat: string) => state.owners.get(seat) },
});
defineCustomMachine("idle", { create: () => ({ snapshot: () => [], restore() {} }), apply: {} });
const Revenue = defineView("revenue", {
  from: Sales,
  key: (sale) => sale.city,
  initial: () => 0,
  reduce: (sum, sale) => sum + sale.cents,
});
node.views.fold(Revenue, {});
const Total = defineView("total", { from: Live, acceptPartial: true, initial: () => 0, reduce: (sum) => sum + 1 });
node.views.fold(Total, { producers: "one" });
node.streams.record(Live, await node.open(Sales), { unknownFields: "keep" });
await node.functions.call(Quote, { symbol: "ETH" });
await node.functions.call(Count, undefined, { timeoutMs: 100 });
await createNode({ network: "shop", seeds: ["db:4180"] });
await sharedNode({ network: "shop", dir: "data" });
await node.advanceUntil(() => true, { withinMs: 100 });
defineSection("cache", { version: 1, value: z.number(), isContent: true });
`;

/** Each mistake replaces a part of the correct program. */
const mistakes = [
  { right: "query:", wrong: "queries:", says: "'queries' does not exist" },
  { right: "commands: {", wrong: "commands: { cancel: z.string(),", says: "'cancel' is missing" },
  {
    right: "version: 2",
    wrong: 'version: "2"',
    says: "'string' is not assignable to type 'number'",
  },
  { right: "restore() {}", wrong: "load() {}", says: "'restore' is missing" },
  { right: "key:", wrong: "keyBy:", says: "'keyBy' does not exist" },
  { right: "sale.cents", wrong: "sale.city", says: "'string' is not assignable to type 'number" },
  { right: "from: Sales", wrong: "from: Live", says: "'acceptPartial' is missing" },
  { right: "Revenue, {}", wrong: "Revenue, { peers: () => true }", says: "'peers' does not exist" },
  { right: 'producers: "one"', wrong: "", says: "'producers' is missing" },
  { right: 'unknownFields: "keep"', wrong: "", says: "'unknownFields' is missing" },
  { right: "symbol:", wrong: "symbl:", says: "Did you mean to write 'symbol'?" },
  { right: '"ETH"', wrong: "1", says: "'number' is not assignable to type 'string'" },
  { right: '(Quote, { symbol: "ETH" })', wrong: "(Quote)", says: "Expected 2-3 arguments" },
  { right: "timeoutMs:", wrong: "timeout:", says: "Did you mean to write 'timeoutMs'?" },
  { right: "seeds:", wrong: "seed:", says: "Did you mean to write 'seeds'?" },
  { right: "dir:", wrong: "folder:", says: "'folder' does not exist" },
  { right: "withinMs:", wrong: "within:", says: "Did you mean to write 'withinMs'?" },
  { right: "isContent:", wrong: "content:", says: "'content' does not exist" },
];

/** The file exists only in the editor. Without the condition for sources, its imports resolve to `dist`. */
const file = join(import.meta.dirname, "application.mts");
let source = "";
const readFile = (name: string) => (name === file ? source : ts.sys.readFile(name));
const editor = ts.createLanguageService({
  getScriptFileNames: () => [file],
  getScriptVersion: (name) => (name === file ? source : ""),
  getScriptSnapshot: (name) => ts.ScriptSnapshot.fromString(readFile(name) ?? ""),
  getCurrentDirectory: () => import.meta.dirname,
  getCompilationSettings: () => ({
    strict: true,
    types: ["node"],
    module: ts.ModuleKind.NodeNext,
    target: ts.ScriptTarget.ESNext,
  }),
  getDefaultLibFileName: ts.getDefaultLibFilePath,
  fileExists: ts.sys.fileExists,
  realpath: (name) => ts.sys.realpath?.(name) ?? name,
  readFile,
});

afterAll(() => editor.dispose());

function errorsOf(text: string): string[] {
  source = head + text;
  return editor
    .getSemanticDiagnostics(file)
    .map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, "\n"));
}

test("the program without mistakes compiles", { timeout }, () => {
  expect(errorsOf(program)).toEqual([]);
});

test.for(mistakes)(
  "the first error about $wrong says $says",
  { timeout },
  ({ right, wrong, says }) => {
    const [first] = errorsOf(program.replace(right, wrong));
    expect(first).toContain(says);
    expect(first).not.toMatch(/overload/i);
  },
);

test("an editor offers the options of the usual machine", { timeout }, () => {
  const typed = `${head}defineMachine("seats", { `;
  source = `${typed} });`;
  const offered = editor
    .getCompletionsAtPosition(file, typed.length, {})
    ?.entries.map(({ name }) => name);
  expect(offered).toContain("initial");
  expect(offered).not.toContain("create");
});
