import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { installRuntime } from "../../../../tooling/scripts/processes/runtimes.ts";

// The first test that needs Bun installs it.
test("Bun refuses every kind of write that a callback awaits", { timeout: 600_000 }, async () => {
  const args = ["--conditions=mosaik-source", join(import.meta.dirname, "main.ts")];
  const run = promisify(execFile);
  const { stdout } = await run(installRuntime("bun@1.5.0"), args, { timeout: 60_000 });
  expect(JSON.parse(stdout)).toEqual({ missed: [] });
});
