import { spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "vitest";
import { followProcess } from "./start-example.ts";

/**
 * Returns a function that runs a command with further arguments, as in a new terminal. The processes share an empty
 * folder, find each other on `mdnsPort`, and end with the test.
 */
export function terminalsOf(
  { onTestFinished }: TestContext,
  [program, ...flags]: readonly [string, ...string[]],
  mdnsPort: number,
) {
  // The register of data nodes is in the home folder.
  const home = mkdtempSync(join(tmpdir(), "mosaik-terminals-"));
  onTestFinished(() => rmSync(home, { recursive: true, force: true, maxRetries: 5 }));
  const env = { ...process.env, HOME: home, USERPROFILE: home, MOSAIK_MDNS: String(mdnsPort) };
  return (...args: string[]) => {
    const started = followProcess(spawn(program, [...flags, ...args], { cwd: home, env }));
    onTestFinished(async () => {
      started.kill();
      await started.ended;
    });
    return started;
  };
}
