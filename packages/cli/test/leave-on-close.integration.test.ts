import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createProcessReaper } from "@mosaik/testing/internal/processes";
import { createNode, defineMap, silentLogger } from "mosaik";
import { expect, onTestFinished, test } from "vitest";
import { z } from "zod";

const Prices = defineMap("prices", { schema: z.number() });

test("with --leave-on-close, SIGTERM moves the only replica to another data node, even if it is repeated", async () => {
  const network = "leave-on-close";
  const root = await mkdtemp(join(tmpdir(), "mosaik-leave-"));
  const reaper = createProcessReaper("a data node that leaves on close");
  onTestFinished(async () => {
    await reaper.close();
    await rm(root, { recursive: true });
  });
  await using successor = await createNode({
    network,
    listen: ["127.0.0.1:0"],
    mdns: false,
    log: silentLogger,
    dir: join(root, "successor"),
    founders: 1,
    replicas: 1,
    joinOnly: true,
  });
  const args = [
    ...["--conditions=mosaik-source", join(import.meta.dirname, "../src/bin.ts"), "node"],
    ...["--network", network, "--seed", successor.addresses[0] ?? "", "--listen", "127.0.0.1:0"],
    ...["--dir", join(root, "leaver"), "--founders", "1", "--replicas", "1"],
    ...["--leave-on-close", "--close-timeout", "1m"],
  ];
  const env = { ...process.env, XDG_CONFIG_HOME: root, MOSAIK_MDNS: "off" };
  const child = spawn(process.execPath, args, { env, stdio: "ignore" });
  reaper.add(child.pid ?? 0);
  await successor.dataNode?.when.ready();
  const prices = await successor.open(Prices);
  await prices.set("nail", 3);
  expect(successor.dataNode?.spaces.size).toBe(0);

  const repeating = setInterval(() => successor.dataNode?.spaces.size || child.kill("SIGTERM"), 5);
  onTestFinished(() => clearInterval(repeating));
  expect(await once(child, "exit")).toEqual([0, null]);
  expect(successor.dataNode?.spaces.size).toBe(1);
  expect(await prices.get("nail")).toBe(3);
});
