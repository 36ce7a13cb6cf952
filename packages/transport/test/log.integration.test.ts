import { systemClock as clock, systemRandom as random } from "@mosaik/primitives/system";
import { composeNode, diagnostics } from "@mosaik/transport";
import { LogNamespacesAction, LogsSection } from "@mosaik/transport/internal";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { libp2pLog } from "../src/libp2p/log.ts";
import { createMemoryNetwork } from "../src/memory/index.ts";

let lines: string[] = [];
const log = libp2pLog();

beforeEach(() => {
  lines = [];
  vi.spyOn(process.stderr, "write").mockImplementation((line) => lines.push(String(line)) > 0);
});
afterEach(() => {
  log.namespaces = "";
  vi.restoreAllMocks();
});

test("a log tells what is switched on, and only that", () => {
  const part = log.child("part");
  part.info("not enabled");
  log.namespaces = "mosaik:*,-mosaik:*:trace";
  part.info("it happened", { peer: "ab" });
  part.warn("it is odd");
  part.error("it broke", { error: new Error("why") });
  part.debug("detail");
  part.child("100% of\u001b[2J it").info("%d %s");
  log.namespaces = "mosaik:*:trace";
  part.info("not any more");
  part.debug("detail now");
  expect(lines.map((line) => line.replace(/^\S+Z /, ""))).toEqual([
    "mosaik:part it happened peer=ab\n",
    "mosaik:part:warn it is odd\n",
    expect.stringMatching(
      /^mosaik:part:error it broke error=why\n +at .*log\.integration\.test\.ts/,
    ),
    "mosaik:part:100__of__2J_it %d %s\n",
    "mosaik:part:trace detail now\n",
  ]);
});

test.each([
  [undefined, ["mosaik:part:warn it is odd", "mosaik:part:error it broke why=x"]],
  ["express:*", ["mosaik:part:warn it is odd", "mosaik:part:error it broke why=x"]],
  ["-mosaik:*", []],
])("with DEBUG=%s a log writes %j of problems", async (debug, expected) => {
  vi.stubEnv("DEBUG", debug);
  const warn = vi.spyOn(console, "warn").mockReturnValue();
  const fresh = (await import(
    `../src/libp2p/log.ts?${debug}` // an instance that has read this environment
  )) as typeof import("../src/libp2p/log.ts");
  const part = fresh.libp2pLog().child("part");
  part.info("it happened");
  part.warn("it is odd");
  part.error("it broke", { why: "x" });
  expect(warn.mock.calls.map(([, ...words]) => words.join(" "))).toEqual(expected);
  vi.unstubAllEnvs();
});

test("invalid namespaces are refused", () => {
  for (const namespaces of ["(a+)+", "a".repeat(1_000), "*a*a*a*a*a*", "[", "a b"]) {
    expect(() => (log.namespaces = namespaces)).toThrow(RangeError);
  }
  expect(log.namespaces).toBe("");
});

test("an inspector that may write switches it, and every event is a line", async () => {
  const node = await composeNode({
    network: "logs",
    transport: createMemoryNetwork({ clock, random }).transport(),
    services: {
      part: {
        dependencies: [],
        create: ({ diagnostics }) => ({
          note: () => diagnostics.emit("part.changed", { to: 5 }),
          close: async () => {},
        }),
      },
      diagnostics: diagnostics(),
    },
    log,
  });
  const inspection = await node.diagnostics.inspect(node.peer);
  expect(await inspection.read(LogsSection)).toEqual({ namespaces: "" });
  await inspection.act(LogNamespacesAction, { namespaces: "mosaik:part:trace" });
  expect((await inspection.read(LogsSection)).namespaces).toBe("mosaik:part:trace");
  node.part.note();
  expect(lines.at(-1)).toMatch(/mosaik:part:trace part.changed to=5\n$/);
  await expect(inspection.act(LogNamespacesAction, { namespaces: "[" })).rejects.toMatchObject({
    code: "INVALID_VALUE",
  });
  await node.close();
});
