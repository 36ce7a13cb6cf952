import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { parseFilter } from "../src/commands/streams/filter.ts";
import { asAuthority, invoke } from "./invoke.ts";

const id = "1234567890123456789";
const refusal = `the number ${id} is too large`;

test("a number that JSON would change is refused in a filter, but not as a string", () => {
  expect(() => parseFilter(`id == ${id}`)).toThrow(refusal);
  expect(parseFilter(`id == "${id}"`)({ id })).toBe(true);
});

test("a number that JSON would change is refused in the claims of a ticket", async () => {
  const issue = ["tickets", "issue", "--issuer-key", asAuthority[1], "--network", "shop", "--any"];
  const result = await invoke([...issue, "--class", "join", "--claims", `{"user":${id}}`]);
  expect(result).toMatchObject({ exitCode: 2, out: "", err: expect.stringContaining(refusal) });
});

test("a number that JSON would change is refused in a config file", async () => {
  const cwd = mkdtempSync(join(tmpdir(), "mosaik-numbers-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  writeFileSync(join(cwd, "mosaik.config.json"), `{"network":${id}}`);
  const { err } = await invoke(["config", "show"], { cwd });
  expect(err).toContain(`mosaik.config.json: ${refusal}`);
});
