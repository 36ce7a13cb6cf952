import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { describe, expect, it } from "vitest";

const probe = "mount -t tmpfs none /run && ip netns add far && ip link add type veth";
const hasNamespaces = spawnSync("unshare", ["-rnm", "sh", "-c", probe]).status === 0;

/** Runs a program in namespaces of its own, and returns what it has printed. */
function runIsolated(flags: readonly string[], file: string): unknown {
  const program = [process.execPath, "--conditions=mosaik-source", join(import.meta.dirname, file)];
  // The bundle that other tests load would be a second copy of these modules, with a second queue of lookups.
  const env = { ...process.env, NODE_OPTIONS: "" };
  const limit = { env, encoding: "utf8", timeout: 100_000, killSignal: "SIGKILL" } as const;
  const { stdout, stderr } = spawnSync("unshare", [...flags, ...program], limit);
  expect(stdout, stderr).not.toBe("");
  return JSON.parse(stdout);
}

describe.skipIf(!hasNamespaces)("on a real network", { timeout: 120_000 }, () => {
  it("names that get no answer hold up neither other names nor the application", () => {
    expect(runIsolated(["-rnm"], "silent-names.ts")).toEqual({
      complete: ["/ip4/10.0.0.3/tcp/1"],
      short: ["/ip4/10.0.0.3/tcp/1"],
      listed: ["/ip4/10.0.0.9/tcp/1"],
      service: ["/ip4/10.0.0.3/tcp/1", "/ip4/127.0.0.1/tcp/1"],
      incomplete: expect.stringContaining("must be complete"),
      abandoned: expect.stringContaining("db-6.far.test"),
      application: "10.0.0.3",
      isReached: true,
    });
  });

  it("mDNS crosses a LAN that is not the default route, except for a node on loopback", () => {
    const at = (host: string, name: string): string => `/ip4/${host}/tcp/1/p2p/${name}`;
    expect(runIsolated(["-rnpf", "--mount-proc", "--kill-child"], "two-machines.ts")).toEqual({
      local: [at("127.0.0.1", "open"), at("192.168.7.2", "open")],
      open: [at("127.0.0.1", "local"), at("192.168.7.3", "far")],
      far: { found: [at("192.168.7.2", "open")], heard: ["far", "open"] },
    });
  });
});
