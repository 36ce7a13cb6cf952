import { hasLocks, listSchedulesIn } from "@mosaik/store/internal";
import * as v from "valibot";
import { defineQuery } from "../procedure.ts";
import { hasEntries } from "./collections.ts";
import { scanInventory } from "./inventory.ts";
import { reachSpaces } from "./spaces.ts";

/** How many of the largest collections, queues and event logs are listed. */
const largestMax = 20;

/** Questions about all stored data, whatever its kind. */
export const featureProcedures = {
  "data.largest": defineQuery(
    v.object({}),
    async (_, context) => {
      const [collections, queuesAndLogs] = await Promise.all([
        scanInventory(context, "all", hasEntries),
        scanInventory(context, "queues-and-logs"),
      ]);
      const all = [...collections.records, ...queuesAndLogs.records];
      return {
        largest: all.sort((a, b) => b.bytes - a.bytes).slice(0, largestMax),
        isCut: collections.isCut || queuesAndLogs.isCut,
      };
    },
    "list",
  ),
  /** Which kinds of stored data the network has, so that the navigation lists only their screens. */
  "data.features": defineQuery(
    v.object({}),
    async (_, context) => {
      const { node, signal } = context;
      const { spaces, silentSpaces } = await reachSpaces(context);
      // Screens must not vanish from the navigation because the space of their data is down.
      if (silentSpaces.length > 0)
        return { collections: true, queues: true, logs: true, locks: true, schedules: true };
      const [collections, { records, isCut }, locks, firstSchedules] = await Promise.all([
        scanInventory(context, "all", hasEntries, 1),
        scanInventory(context, "queues-and-logs"),
        Promise.all(spaces.map((space) => hasLocks(node.data, { space, signal }))),
        Promise.all(
          spaces.map((space) => listSchedulesIn(node.data.client, space, { signal }).next()),
        ),
      ]);
      // A kind may lie in the part that was not read, and an empty screen does less harm than a missing one.
      return {
        collections: collections.isCut || collections.records.length > 0,
        queues: isCut || records.some(({ kind, name }) => kind === "queue" && !name.includes("#")),
        logs: isCut || records.some(({ kind }) => kind === "event-log"),
        locks: locks.includes(true),
        schedules: firstSchedules.some(({ done }) => done !== true),
      };
    },
    "list",
  ),
};
