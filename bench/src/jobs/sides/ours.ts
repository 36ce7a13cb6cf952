import { defineQueue } from "mosaik";
import { z } from "zod";
import { joinNetwork } from "../../data/network.ts";
import type { DataNodePlace, JobSide, Place } from "../calls.ts";

const Mails = defineQueue("mails", { schema: z.object({ to: z.string(), number: z.number() }) });

/** Starts a data node that syncs what it confirms, and returns its invite. */
export async function startDataNode({
  secret,
  addresses,
  directory,
}: DataNodePlace): Promise<string> {
  return (await joinNetwork({ secret, seeds: addresses }, directory)).invite();
}

/** Opens a queue on a client of the data nodes. */
export async function openOurs({ secret, addresses }: Place): Promise<JobSide> {
  const node = await joinNetwork({ secret, seeds: addresses });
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
