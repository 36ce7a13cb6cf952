import { defineQueue } from "mosaik";
import { z } from "zod";
import { joinNetwork } from "../../data/network.ts";
import type { DataNodePlace, JobSide, Mail, Place } from "../calls.ts";

const Mails = defineQueue("mails", { schema: z.object({ to: z.string(), number: z.number() }) });

/** Starts a data node that syncs what it confirms, and returns its invite. */
export async function startDataNode({
  secret,
  addresses,
  directory,
}: DataNodePlace): Promise<string> {
  return (await joinNetwork({ secret, seeds: addresses }, directory)).invite();
}

function optionsOf({ number }: Mail, keys = 0): { key: string } | undefined {
  // The prime keeps neighbouring jobs from having neighbouring keys, which would be stored together.
  return keys === 0 ? undefined : { key: `customer ${(number * 7_919) % keys}` };
}

/** Opens a queue on a client of the data nodes. */
export async function openOurs({ secret, addresses }: Place): Promise<JobSide> {
  const node = await joinNetwork({ secret, seeds: addresses });
  const queue = await node.open(Mails);
  return {
    async add(mail, keys) {
      await queue.add(mail, optionsOf(mail, keys));
    },
    async addMany(mails, keys) {
      await queue.addMany(mails.map((value) => ({ value, ...optionsOf(value, keys) })));
    },
    async setPaused(isPaused) {
      await (isPaused ? queue.pause() : queue.resume());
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
