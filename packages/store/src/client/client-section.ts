import { defineSection, type Section } from "@mosaik/transport";
import * as v from "valibot";
import { flowsMax } from "../config.ts";
import { isSpaceName } from "../engine/spaces/names.ts";

/** The state of a node as a client of one key space. */
export interface SpaceClientReport {
  readonly space: string;
  /**
   * - `unused`: no data node has served it yet, and it is not waiting for one.
   * - `served`: a data node has served it, and it is not waiting for one.
   * - `waiting`: it needs a data node, or has needed one within the last minute, and none was ready.
   * - `data-lost`: the data nodes no longer hold the key space that it has used.
   */
  readonly state: "unused" | "served" | "waiting" | "data-lost";
  /** The cause and the remedy, while it is `waiting`. */
  readonly reason?: string | undefined;
  /** The peer id of the data node that it sends its requests to, while it has a link to one. */
  readonly dataNode?: string | undefined;
}

/** The state of a node as a client of the shared data. If it uses several spaces, the worst state stands for all. */
export interface ClientReport extends Omit<SpaceClientReport, "space"> {
  /** The state in each space that it has used, if there is any besides the default space. */
  readonly spaces?: readonly SpaceClientReport[] | undefined;
  /** The requests that were carried out since the node started. */
  readonly reads: number;
  readonly writes: number;
  /** The queues and event logs that it has added to or taken from, at most 256. */
  readonly flows: readonly ClientFlow[];
  /** Its running recorders. */
  readonly recorders: readonly ReportedRecorder[];
  /** The schedules that it runs and whose last runs have failed, with the number of those runs. It is absent if there are none. */
  readonly failingSchedules?:
    | readonly { readonly name: string; readonly failures: number }[]
    | undefined;
}

/** A recorder that appends the items of a stream to an event log. */
export interface ReportedRecorder {
  readonly stream: string;
  readonly log: string;
  /** It is `refused` while it appends nothing, because its stream is restricted and every peer can read the log. */
  readonly state: "running" | "refused";
  /** The producers that it is subscribed to. */
  readonly producers: number;
  /** The approximate size of the items that it has received, and that the log has not confirmed yet. */
  readonly backlogBytes: number;
}

/** What one node has done with a queue or an event log since it started. */
export interface ClientFlow {
  /** The name of the queue or the log. The queue of a consumer group is called `LOG#GROUP`. */
  readonly name: string;
  readonly kind: "queue" | "event-log";
  /** The jobs or events that it has added, including duplicates. */
  readonly added: number;
  /** The jobs that were assigned to its workers, or the events that it has read. */
  readonly taken: number;
  /** The part of `taken` that its views have read, if they have read any. */
  readonly folded?: number | undefined;
  /** The workers that it has registered at the moment. */
  readonly workers: number;
  /** Its further workers that wait to be registered, as during an outage, if there are any. */
  readonly unregistered?: number | undefined;
  /** The space to which its calls go. */
  readonly space: string;
}

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const stateFields = {
  state: v.picklist(["unused", "served", "waiting", "data-lost"]),
  reason: v.optional(v.string()),
  dataNode: v.optional(v.string()),
};

const recorder = v.object({
  stream: v.string(),
  log: v.string(),
  state: v.picklist(["running", "refused"]),
  producers: count,
  backlogBytes: count,
});

/** The diagnostics section that every client of the key space has. */
export const ClientSection: Section<ClientReport> = defineSection("keyspace.client", {
  version: 1,
  value: v.object({
    ...stateFields,
    spaces: v.optional(
      v.pipe(
        v.array(v.object({ space: v.pipe(v.string(), v.check(isSpaceName)), ...stateFields })),
        v.readonly(),
      ),
    ),
    reads: count,
    writes: count,
    flows: v.pipe(
      v.array(
        v.object({
          name: v.string(),
          kind: v.picklist(["queue", "event-log"]),
          added: count,
          taken: count,
          folded: v.optional(count),
          workers: count,
          unregistered: v.optional(count),
          space: v.string(),
        }),
      ),
      v.maxLength(flowsMax),
      v.readonly(),
    ),
    failingSchedules: v.optional(
      v.pipe(v.array(v.object({ name: v.string(), failures: count })), v.readonly()),
    ),
    recorders: v.pipe(v.array(recorder), v.readonly()),
  }),
});
