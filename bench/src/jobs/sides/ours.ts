import { discovery } from "@mosaik/discovery";
import { defineQueue } from "@mosaik/jobs";
import { keyspaceClient } from "@mosaik/keyspace";
import { composeNode } from "@mosaik/transport";
import { libp2pTransport } from "@mosaik/transport/libp2p";
import { z } from "zod";
import type { JobSide, Place } from "../calls.ts";

const Mails = defineQueue("mails", { schema: z.object({ to: z.string(), number: z.number() }) });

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
    async addMany(mails) {
      await queue.addMany(mails.map((value) => ({ value })));
    },
    async work(run, concurrency) {
      queue.work(run, { concurrency });
    },
    async left() {
      const { waiting, delayed, running, failed } = await queue.counts();
      return waiting + delayed + running + failed;
    },
    close: () => node.close(),
  };
}
