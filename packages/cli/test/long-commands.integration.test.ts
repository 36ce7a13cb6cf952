import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createNode, defineMap } from "mosaik";
import { expect, onTestFinished, test, vi } from "vitest";
import { z } from "zod";
import { type InvokeOptions, invoke } from "./invoke.ts";

const network = "long-commands";
const secret = "7c1e9a40b35fd8266e04c7f1a9b28d53";
const Prices = defineMap("prices", { schema: z.number() });

/** Starts a data node with a map. `startAgain` starts another one with the same folder and port. */
async function start() {
  const dir = await mkdtemp(join(tmpdir(), "mosaik-long-commands-"));
  onTestFinished(() => rm(dir, { recursive: true }));
  const startAt = async (address: string) => {
    const node = await createNode({ network, secret, dir, founders: 1, listen: [address] });
    onTestFinished(() => node.close());
    return { node, prices: await node.open(Prices) };
  };
  const first = await startAt("127.0.0.1:0");
  const [seed = ""] = first.node.addresses;
  return {
    ...first,
    startAgain: () => startAt(seed.replace(/\/p2p\/.*/, "")),
    run: (args: string[], options: InvokeOptions) =>
      invoke([...args, "--network", network, "--seed", seed], {
        ...options,
        env: { MOSAIK_SECRET: secret },
      }),
  };
}

test("collections watch outlasts an outage that makes its reads fail", async () => {
  const { node, prices, startAgain, run } = await start();
  await prices.set("nail", 3);
  const [printed, failed] = [Promise.withResolvers(), Promise.withResolvers()];
  const watching = run(["collections", "watch", "prices"], {
    until: /"nut"/,
    onOut: printed.resolve,
    onErr: failed.resolve,
  });
  await printed.promise;
  await node.close();
  expect(await failed.promise).toContain("still watching");
  await (await startAgain()).prices.set("nut", 4);
  const lines = (await watching).out.trim().split("\n");
  expect(lines.map((line) => JSON.parse(line).key)).toEqual(["nail", "nut"]);
});

test("collections import stops if its collection is dropped, and does not create it again", async () => {
  const { node, prices, run } = await start();
  async function* input(): AsyncGenerator<string> {
    // The last line ends the first batch, and begins the second.
    for (let at = 0; at <= 256; at++) yield `{"key":"${at}","value":1}\n`;
    await vi.waitUntil(async () => (await prices.size()) === 256, 60_000);
    await node.data.drop("prices");
  }
  const { err } = await run(["collections", "import", "prices"], { input: input() });
  expect(err).toContain("error[NOT_FOUND]");
  expect(await node.data.list()).toEqual([]);
});
