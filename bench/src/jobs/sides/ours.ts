import { discovery } from "@mosaik/discovery";
import { groups } from "@mosaik/groups";
import { fileStorage } from "@mosaik/groups/node";
import { defineQueue } from "@mosaik/jobs";
import { dataNode, keyspaceClient } from "@mosaik/keyspace";
import { sqliteEngine } from "@mosaik/keyspace/node";
import { composeNode } from "@mosaik/transport";
import { libp2pTransport } from "@mosaik/transport/libp2p";
import { z } from "zod";
import { type DataNodePlace, dataNodesCount, type JobSide, type Place } from "../calls.ts";

const Mails = defineQueue("mails", { schema: z.object({ to: z.string(), number: z.number() }) });

/** Starts a data node that syncs what it confirms, and returns its address. */
export async function startDataNode({ addresses, directory }: DataNodePlace): Promise<string> {
  const node = await composeNode({
    network: "bench",
    seeds: addresses,
    transport: libp2pTransport({ listen: ["/ip4/127.0.0.1/tcp/0"] }),
    services: {
      discovery: discovery(),
      groups: groups(),
      dataNode: dataNode({
        founders: dataNodesCount,
        storage: fileStorage(directory),
        engine: sqliteEngine,
      }),
    },
  });
  return node.addresses[0] ?? "";
}

/** Opens a queue of `@mosaik/jobs` on a client of the data nodes. */
export async function openOurs({ addresses }: Place): Promise<JobSide> {
  const node = await composeNode({
    network: "bench",
    seeds: addresses,
    transport: libp2pTransport({ listen: ["/ip4/127.0.0.1/tcp/0"] }),
    services: { discovery: discovery(), ...keyspaceClient() },
  });
  const queue = await node.open(Mails);
  return {
    async add(mail) {
      await queue.add(mail);
    },
    async work(run, concurrency) {
      queue.work(run, { concurrency });
    },
    async left() {
      const { waiting, delayed, running, failed } = await queue.counts();
      return waiting + delayed + running + failed;
    },
  };
}
