import { type Catalog, type Discovery, discovery } from "@mosaik/discovery";
import { condition } from "@mosaik/primitives";
import { composeNode } from "@mosaik/transport";
import { libp2pTransport } from "@mosaik/transport/libp2p";
import type { Answers } from "../processes/calls.ts";
import { nowUs } from "../processes/clock.ts";
import { serveCalls } from "../processes/serve.ts";
import type { Calls } from "./process-calls.ts";

const opened = Promise.withResolvers<Discovery>();

function start(network: string, seeds: readonly string[], catalog?: "full" | "partial") {
  return composeNode({
    network,
    seeds,
    transport: libp2pTransport({ listen: ["/ip4/127.0.0.1/tcp/0"] }),
    services: { discovery: discovery({ catalog }) },
  });
}

async function when(holds: (catalog: Catalog) => boolean): Promise<number> {
  await condition((await opened.promise).catalog, holds);
  return nowUs();
}

const answers: Answers<Calls> = {
  ready: async () => {
    // Two nodes that meet load all code, which takes more time than all that is measured.
    const first = await start(`warm-up ${process.pid}`, []);
    const second = await start(`warm-up ${process.pid}`, first.addresses);
    await condition(second.discovery.catalog, ({ peers }) => peers.size === 1);
    await Promise.all([first.close(), second.close()]);
    return process.pid;
  },
  open: async ({ seeds, catalog }) => {
    const node = await start("bench", seeds, catalog);
    node.discovery.when.discovered({ peers: () => true }); // makes a partial catalog follow all
    opened.resolve(node.discovery);
    return node.addresses[0] ?? "";
  },
  knows: (count) => when(({ peers }) => peers.size === count),
  sees: (tag) => when(({ peers }) => [...peers.values()].some(({ tags }) => tags.has(tag))),
  tag: async (tag) => {
    (await opened.promise).addTags(tag);
    return null;
  },
};

serveCalls<Calls>(async () => answers, []);
