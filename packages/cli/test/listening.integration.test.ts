import { spawn } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { createNode } from "mosaik";
import { expect, test } from "vitest";
import { emptyFolder, invoke } from "./invoke.ts";

const program = fileURLToPath(new URL("../src/bin.ts", import.meta.url));
const secret = "5be1c7d04a9f3e6682d7b1409cfa35e8";

/**
 * Runs a command in a process of its own until it has joined a network. Returns the addresses that its node
 * listens on, as its catalog entry has them, and what it wrote to stderr.
 */
async function joined(command: string, { hasSecret = false } = {}) {
  const network = "listening";
  await using seed = await createNode({
    network,
    listen: ["127.0.0.1:0"],
    ...(hasSecret && { secret }),
  });
  const joining = ["--network", network, "--seed", seed.addresses[0] ?? "", "--timeout", "2m"];
  const args = [
    ...command.split(" "),
    ...joining,
    ...(hasSecret ? ["--secret-env", "SECRET"] : []),
  ];
  const child = spawn(process.execPath, ["--conditions=mosaik-source", program, ...args], {
    cwd: emptyFolder,
    env: { ...process.env, DEBUG: undefined, SECRET: secret, XDG_CONFIG_HOME: emptyFolder },
  });
  let stderr = "";
  child.stdout.resume();
  child.stderr.on("data", (text) => {
    stderr += text;
  });
  const ended = once(child, "close");
  const listed = async (): Promise<readonly string[]> => {
    for await (const { peers } of seed.discovery.catalog.changes()) {
      const [entry] = peers.values();
      if (entry !== undefined && entry.addresses.length > 0) return entry.addresses;
    }
    return [];
  };
  const addresses = await Promise.race([listed(), ended.then(() => undefined)]);
  child.kill("SIGKILL");
  await ended;
  if (addresses === undefined) throw new Error(`the command ended early: ${stderr}`);
  return { addresses, stderr };
}

const isLoopback = (address: string): boolean => address.startsWith("/ip4/127.0.0.1/");

test.each(["node", "relay", "streams pub notes"])(
  "without a secret, `%s` listens on this machine only, and says so",
  async (command) => {
    const { addresses, stderr } = await joined(command);
    expect(addresses.filter((address) => !isLoopback(address))).toEqual([]);
    expect(stderr).toContain("only programs on this machine can connect");
  },
);

test.each(["relay", "streams pub notes"])(
  "with a secret, `%s` listens on all interfaces",
  async (command) => {
    const { addresses, stderr } = await joined(command, { hasSecret: true });
    expect(addresses.every(isLoopback)).toBe(false);
    expect(stderr).not.toContain("secret");
  },
);

test.each(["node", "relay", "peers watch"])(
  "`%s` refuses a --listen that opens it to other machines without a secret",
  async (command) => {
    const { exitCode, err } = await invoke(
      `${command} -n listening -s 127.0.0.1:1 --listen 0.0.0.0:0`.split(" "),
    );
    expect(exitCode).toBe(2);
    expect(err).toMatch(/would listen on 0\.0\.0\.0:0 .*--open-network/s);
  },
);

test("with --open-network, a relay listens on all interfaces", async () => {
  const { addresses } = await joined("relay --open-network");
  expect(addresses.every(isLoopback)).toBe(false);
});
