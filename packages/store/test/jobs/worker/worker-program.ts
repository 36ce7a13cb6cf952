import { discovery } from "@mosaik/discovery";
import { composeNode } from "@mosaik/transport";
import { libp2pTransport } from "@mosaik/transport/libp2p";
import { z } from "zod";
import { defineQueue } from "../../../src/jobs/index.ts";
import { keyspaceClient } from "../../../src/services.ts";

// A client without a disk. It runs jobs that never end, and tells its parent of each.
const node = await composeNode({
  network: "processes",
  seeds: process.argv.slice(2),
  transport: libp2pTransport({ listen: ["/ip4/127.0.0.1/tcp/0"] }),
  services: { discovery: discovery(), ...keyspaceClient() },
});
const queue = await node.open(defineQueue("jobs", { schema: z.number() }));
queue.work(
  (_value, { id, attempt }) => {
    process.send?.({ id, attempt });
    return new Promise(() => {});
  },
  { leaseMs: 600_000 },
);
process.send?.("ready");
