import { createNode, type Logger, silentLogger } from "mosaik";
import { expect, it, onTestFinished } from "vitest";
import { commands } from "vitest/browser";
import { Double } from "./definitions.ts";

const program = "packages/mosaik/test/browser/restarting-relay.ts";
const soon = { timeout: 30_000 };

it("a page can be called after its relay has restarted, even if that refused it at first", async () => {
  let relay = await commands.startNode(program, ["0", "relay"]);
  onTestFinished(() => commands.stopNode(relay.pid, "SIGKILL"));
  const port = relay.line;
  const heard: string[] = [];
  const log: Logger = { ...silentLogger, debug: (text) => heard.push(text), child: () => log };
  const options = { network: "pages", seeds: [`ws://127.0.0.1:${port}`] };
  await using page = await createNode({ ...options, log });
  // The caller has no address, so only the page's reservation can connect the two.
  await using caller = await createNode({ ...options, viaRelays: false, log: silentLogger });
  page.functions.serve(Double, (n) => 2 * n);
  const call = () => caller.functions.call(Double, 21, { timeoutMs: 5_000 });
  const restartAs = async (role: "relay" | "plain"): Promise<void> => {
    await commands.stopNode(relay.pid, "SIGKILL");
    await expect.poll(() => page.addresses, soon).toEqual([]);
    heard.length = 0;
    relay = await commands.startNode(program, [port, role]);
  };
  await expect.poll(call, soon).toBe(42);

  await restartAs("relay");
  await expect.poll(call, soon).toBe(42);

  await restartAs("plain");
  await expect.poll(() => heard.join(), soon).toContain("no reservation");
  await restartAs("relay");
  await expect.poll(call, soon).toBe(42);
});
