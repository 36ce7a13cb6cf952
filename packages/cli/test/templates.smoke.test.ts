import { type ChildProcess, spawn } from "node:child_process";
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { afterAll, expect, test } from "vitest";
import { invoke } from "./invoke.ts";

// inside the repository, so that packages resolve; git ignores the folder
const generated = join(import.meta.dirname, "generated");
const names = ["stream", "group", "collection", "browser"] as const;

rmSync(generated, { recursive: true, force: true });
mkdirSync(generated, { recursive: true });
for (const template of names) {
  const { exitCode } = await invoke(["init", template, "--template", template], { cwd: generated });
  expect(exitCode).toBe(0);
}

const children: ChildProcess[] = [];
afterAll(() => {
  for (const child of children) child.kill("SIGKILL");
});

/** Starts a program of a template and returns the first output line that matches. */
async function line(folder: string, args: readonly string[], form: RegExp): Promise<string[]> {
  const child = spawn(process.execPath, ["--conditions=mosaik-source", ...args], {
    cwd: join(generated, folder),
    stdio: ["ignore", "pipe", "inherit"],
  });
  children.push(child);
  for await (const text of createInterface({ input: child.stdout })) {
    const found = form.exec(text);
    if (found !== null) return [...found];
  }
  throw new Error(`${folder} ended without a line like ${form}`);
}

test("stream: two processes talk", async () => {
  const heard = line("stream", ["hello.ts"], /(says) 5/);
  const [, invite = ""] = await lineOfLast(/speaker (\S+)/);
  void line("stream", ["hello.ts", "speaker", invite], /never/).catch(() => {});
  expect(await heard).toContain("says");
});

/** Returns a matching line of the process that was started last. */
async function lineOfLast(form: RegExp): Promise<string[]> {
  const { stdout } = children.at(-1) ?? {};
  if (!stdout) throw new Error("nothing was started");
  return new Promise((found) => {
    stdout.on("data", (chunk: Buffer) => {
      const match = form.exec(chunk.toString("utf8"));
      if (match !== null) found([...match]);
    });
  });
}

test("group: three processes elect a leader and count", async () => {
  const first = line("group", ["member.ts"], /the total is (\d)/);
  const [, key = "", invite = ""] = await lineOfLast(/member.ts (\S+) (\S+)/);
  const others = [0, 1].map(() => line("group", ["member.ts", key, invite], /the total is (\d)/));
  const totals = (await Promise.all([first, ...others])).map(([, total]) => Number(total));
  expect(totals.sort()).toEqual([1, 2, 3]);
});

test("collection: a client sees the changes of a data node", async () => {
  void line("collection", ["shop.ts"], /never/).catch(() => {});
  const [, invite = ""] = await lineOfLast(/shop.ts (\S+)/);
  expect(await line("collection", ["shop.ts", invite], /nail/)).toHaveLength(1);
});

test("browser: the server starts and prints its URL", async () => {
  const [address = ""] = await line(
    "browser",
    ["server.ts"],
    /http:\/\/localhost:5173\/#mosaik%3A\S+/,
  );
  expect(address).toMatch(/^http/);
});
