// A command proves its user or its read key to a node, whichever releases the two have.
import { strictEqual } from "node:assert";
import { randomBytes } from "node:crypto";
import type { Cast, Stage } from "../stage.ts";

export function title({ one, other }: Cast): string {
  return `status of ${other.name} reads a node of ${one.name} as its user, and with its read key`;
}

export async function play(stage: Stage, { one, other }: Cast): Promise<void> {
  const readKey = randomBytes(16).toString("hex");
  // With a read key, the secret opens nothing.
  await stage.start(one, { diagnostics: { readKey, loopback: false } });
  for (const credentials of [[], ["--read-key", readKey]]) {
    await stage.eventually(async () => {
      const { exitCode, stdout, stderr } = await stage.command(other, "status", ...credentials);
      strictEqual(exitCode, 0, stdout + stderr);
    });
  }
}
