import { defineSection, type Section } from "@mosaik/transport/advanced";
import * as v from "valibot";

/** The state of a node as a client of the key space. */
export interface ClientReport {
  /**
   * - `unused`: it has never needed the shared data.
   * - `served`: a data node answered when it last needed one.
   * - `waiting`: no data node was ready when it last needed one.
   * - `data-lost`: the data nodes no longer hold the key space that it has used.
   */
  readonly state: "unused" | "served" | "waiting" | "data-lost";
  /** The cause and the remedy, while it is `waiting`. */
  readonly reason?: string | undefined;
}

/** The diagnostics section that every client of the key space has. */
export const ClientSection: Section<ClientReport> = defineSection("keyspace.client", {
  version: 1,
  value: v.object({
    state: v.picklist(["unused", "served", "waiting", "data-lost"]),
    reason: v.optional(v.string()),
  }),
});
