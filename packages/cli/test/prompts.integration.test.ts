import { existsSync, mkdtempSync, readdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { openTerminal } from "./open-terminal.ts";

const enter = "\r";
const down = "\u001b[B";
const controlC = "\u0003";
const folder = (): string => mkdtempSync(join(tmpdir(), "mosaik-prompts-"));

describe("init", () => {
  test("asks for missing choices and writes the project", async () => {
    const cwd = folder();
    const screen = openTerminal(["init"], { cwd });
    await screen.shows(/In which folder should the project be created\?/);
    screen.process.write(`shop${enter}`);
    await screen.shows(/Which template\?/);
    await screen.shows(/[●>] minimal \(two nodes and a stream\)/);
    screen.process.write(down);
    await screen.shows(/[●>] backend \(an HTTP API, workers and data nodes\)/);
    screen.process.write(enter);
    await screen.shows(/Which package manager\?/);
    screen.process.write(enter);
    expect(await screen.ended).toBe(0);
    await screen.shows(/npm install/);
    const written = readdirSync(join(cwd, "shop"));
    expect(written).toEqual(expect.arrayContaining(["src", "compose.yaml", "package.json"]));
  });

  test("writes nothing when interrupted, and exits with 130", async () => {
    const cwd = folder();
    const screen = openTerminal(["init", "--template", "minimal"], { cwd });
    await screen.shows(/In which folder should the project be created\?/);
    screen.process.write(controlC);
    expect(await screen.ended).toBe(130);
    expect(readdirSync(cwd)).toEqual([]);
  });
});

describe("a confirmation", () => {
  const env = { XDG_CONFIG_HOME: folder() };
  const cwd = folder();
  const kept = join(env.XDG_CONFIG_HOME, "mosaik", "contexts", "field.json");
  const remove = () => openTerminal(["context", "remove", "field"], { cwd, env });

  test("accepts only yes, not no, an empty answer or Ctrl-C", async () => {
    const add = ["context", "add", "field", "-n", "weather", "-s", "192.0.2.1:1"];
    expect(await openTerminal(add, { cwd, env }).ended).toBe(0);
    for (const [answer, exitCode] of [
      [`n${enter}`, 2],
      [enter, 2],
      [controlC, 130],
      [`y${enter}`, 0],
    ] as const) {
      expect(existsSync(kept)).toBe(true);
      const screen = remove();
      await screen.shows(/field.*\[y\/N\]/);
      screen.process.write(answer);
      expect({ answer, exitCode: await screen.ended }).toEqual({ answer, exitCode });
      if (exitCode === 2) await screen.shows(/error\[USAGE\]: not confirmed/);
    }
    expect(existsSync(kept)).toBe(false);
  });
});
