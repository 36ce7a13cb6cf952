import { listSchedules } from "@mosaik/store";
import { listLocks } from "@mosaik/store/tools";
import * as v from "valibot";
import { defineQuery } from "../procedure.ts";
import { hasEntries } from "./collections.ts";

/** How many of the largest collections, queues and event logs are listed. */
const largestMax = 20;

/** Questions about all stored data, whatever its kind. */
export const featureProcedures = {
  "data.largest": defineQuery(
    v.object({}),
    async (_, { node, signal }) => {
      const all = await node.data.list({ signal });
      return all.sort((a, b) => b.bytes - a.bytes).slice(0, largestMax);
    },
    "list",
  ),
  /** Which kinds of stored data the network has, so that the navigation lists only their screens. */
  "data.features": defineQuery(
    v.object({}),
    async (_, { node, signal }) => {
      const [collections, { locks }, firstSchedule] = await Promise.all([
        node.data.list({ signal }),
        listLocks(node.data, { signal }),
        listSchedules(node.data.client, undefined, { signal }).next(),
      ]);
      return {
        collections: collections.some(hasEntries),
        queues: collections.some(({ kind, name }) => kind === "queue" && !name.includes("#")),
        logs: collections.some(({ kind }) => kind === "event-log"),
        locks: locks.length > 0,
        schedules: firstSchedule.done !== true,
      };
    },
    "list",
  ),
};
