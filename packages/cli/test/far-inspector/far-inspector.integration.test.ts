import { execFile, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { describe, expect, onTestFinished, test } from "vitest";

/** The network and the processes of a command that runs with these options of `unshare` end with it. */
const isolated = ["-rnpf", "--mount-proc", "--kill-child"];
const probe = "mount -t tmpfs none /run && ip netns add far && ip link add type veth";
const hasNamespaces = spawnSync("unshare", [...isolated, "sh", "-c", probe]).status === 0;

async function inspectWith(rights: "secret" | "authority"): Promise<Record<string, unknown>> {
  const folder = mkdtempSync(join(tmpdir(), "mosaik-far-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const scene = ["--conditions=mosaik-source", join(import.meta.dirname, "scene.ts")];
  const command = [...isolated, process.execPath, ...scene, folder, rights];
  const limit = { timeout: 100_000, killSignal: "SIGKILL" } as const;
  return JSON.parse((await promisify(execFile)("unshare", command, limit)).stdout);
}

// On one machine, the key of its user opens a group's log and queries, and hides what the other rights are worth.
describe.skipIf(!hasNamespaces)("an inspector on another machine", { timeout: 120_000 }, () => {
  test("is told beforehand that the secret alone opens neither a group's log nor its queries", async () => {
    const refusal = { status: 403, message: expect.stringContaining("the key of a group") };
    expect(await inspectWith("secret")).toMatchObject({
      told: { access: { state: "open", restricted: { mayAct: false, mayRead: false } } },
      log: refusal,
      query: refusal,
    });
  });

  test("reads a group's log and runs its query with the key of an authority", async () => {
    const { told, log, query } = await inspectWith("authority");
    expect(told).toMatchObject({ access: { restricted: { mayAct: true, mayRead: true } } });
    const added = expect.objectContaining({ commands: [expect.stringMatching(/add.*42/)] });
    expect(log).toMatchObject({ value: { entries: expect.arrayContaining([added]) } });
    expect(query).toMatchObject({ value: { online: true, value: { text: "42" } } });
  });
});
