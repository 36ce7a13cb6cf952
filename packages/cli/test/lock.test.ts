import { existsSync, mkdtempSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { openElectionKey } from "@mosaik/groups";
import { createNode } from "mosaik";
import { expect, test, vi } from "vitest";
import { invoke } from "./invoke.ts";
import { startMember } from "./start-member.ts";

const folder = mkdtempSync(join(tmpdir(), "mosaik-lead-"));
const [started, ended] = [join(folder, "started"), join(folder, "ended")];

/** Reports that it runs, and the signal that stopped it. */
const script = `
const { writeFileSync } = require("node:fs");
process.on("SIGTERM", () => {
  writeFileSync(${JSON.stringify(ended)}, "SIGTERM");
  process.exit(0);
});
writeFileSync(${JSON.stringify(started)}, process.env.MOSAIK_FENCING_TOKEN);
setInterval(() => {}, 1_000);
`;

test("the command of a lock is stopped when the lock is lost", async () => {
  const network = "locked";
  const listen = ["127.0.0.1:0"];
  const node = await createNode({ network, listen });
  const key = openElectionKey(node.id, "nightly");
  const preference = "witness"; // a witness votes but never leads
  const other = startMember({ network, seed: node.addresses[0] ?? "", key, preference });
  const args = ["groups", "lock", "nightly", "--founders", "2", "--network", network];
  const seed = ["--seed", node.addresses[0] ?? ""];
  const running = invoke([...args, ...seed, "--", process.execPath, "-e", script]);
  await vi.waitUntil(() => existsSync(started), { timeout: 30_000 });
  expect(existsSync(ended)).toBe(false);
  other.kill("SIGKILL"); // only one of two members is left, without notice
  const { exitCode, err } = await running;
  expect(readFileSync(ended, "utf8")).toBe("SIGTERM");
  expect(err).toContain("error[LEASE_LOST]: the lock was lost while the command was running");
  expect(exitCode).toBe(5);
  await node.close();
});
