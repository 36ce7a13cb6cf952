import { collections, defineQueue } from "@mosaik/collections";
import { discovery } from "@mosaik/discovery";
import { groups, parseGroupKey } from "@mosaik/groups";
import { fileStorage } from "@mosaik/groups/node";
import { condition } from "@mosaik/primitives";
import { composeNode } from "@mosaik/transport";
import { libp2pTransport } from "@mosaik/transport/libp2p";
import { z } from "zod";
import type { JobSide, Place } from "../calls.ts";

const Mails = defineQueue("mails", {
  durability: "fsync",
  schema: z.object({ to: z.string(), number: z.number() }),
});
const membersCount = 3;

/** A queue of `@mosaik/collections` on three nodes, each of which syncs what it confirms. */
export async function openOurs({ addresses, directory, key }: Place): Promise<JobSide> {
  const node = await composeNode({
    network: "bench",
    seeds: addresses,
    transport: libp2pTransport({ listen: ["/ip4/127.0.0.1/tcp/0"] }),
    services: { discovery: discovery(), groups: groups(), collections: collections() },
  });
  const queue = await node.collections.writer(Mails, {
    key: parseGroupKey(key),
    storage: fileStorage(directory),
    founders: membersCount,
  });
  let added = 0;
  return {
    address: node.addresses[0] ?? "",
    async add(mail) {
      added = Math.max(added, (await queue.add(mail)).version);
    },
    async work(run, concurrency) {
      await condition(queue.status, ({ online, members }) => online && members.length === 3);
      queue.work(run, { concurrency });
    },
    async left() {
      await queue.when.reaches(added);
      return queue.size - queue.count("completed");
    },
  };
}
