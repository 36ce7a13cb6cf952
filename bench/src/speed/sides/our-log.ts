// This is a module of its own, so that the other cases can run a baseline that has no event logs.
import { defineEventLog, type Node } from "mosaik";
import { onlyEvents, type Store } from "../calls.ts";
import { jobOptions, mailSchema as schema } from "./ours.ts";

const Events = defineEventLog("events", { schema });
const ShortLog = defineEventLog("short", { schema, retain: { bytes: 1024 ** 2 } });

/** An event log with one consumer group, through the public API with default options. */
export async function openOurLog(node: Node): Promise<Store> {
  const log = await node.open(Events);
  return {
    ...onlyEvents,
    add: (mail, feature) =>
      log.append(
        mail,
        feature === "keys" || feature === "oneKey" ? jobOptions[feature]() : undefined,
      ),
    addMany: (mails) => log.appendMany(mails.map((value) => ({ value }))),
    work: (onStart) => log.work("group", onStart),
    unfinishedJobs: async () => (await log.consumerGroup("group").status())?.lag ?? 1,
  };
}

/** Opens a log that keeps only its last megabyte. */
export const openShortLog = (node: Node) => node.open(ShortLog);

/** Reads the whole log, and returns the number of its events. */
export async function replayLog(node: Node): Promise<number> {
  let count = 0;
  for await (const _ of (await node.open(Events)).read({ follow: false })) count++;
  return count;
}
