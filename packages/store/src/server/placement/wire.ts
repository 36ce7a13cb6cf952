import { defineMessage, digest } from "@mosaik/primitives";
import { defineProtocol, type Link } from "@mosaik/transport";
import * as v from "valibot";
import { messageBytesMax } from "../../config.ts";
import {
  drainSchema,
  nodeHealthSchema,
  nodeReportSchema,
  orderSchema,
  recordsSchema,
  spaceSchema,
} from "./planner/reports.ts";

/** The offer of a data node that knows that the default space has been founded on disk. */
export const foundedOffer = { kind: "keyspace", id: digest("mosaik/placement/founded") } as const;

const poll = v.object({
  /** The spaces as the default space has committed them. */
  records: recordsSchema,
  orders: v.array(orderSchema),
  /** The spaces that have a leader and all their holders, and stay where they are. It is empty until the planner has had this data node's report. */
  settled: v.array(spaceSchema),
  /** The spaces whose holders are all present and have caught up. Absent until the planner has reports that are newer than this data node's start. */
  intact: v.optional(v.array(spaceSchema)),
  /** Present if this data node is drained, or wants to leave. */
  drain: v.optional(drainSchema),
  /** Which data nodes were absent or sick. A new planner sends none, and gets the last record back. */
  attendance: v.optional(nodeHealthSchema),
});

/** What the planner sends to a data node in each round. The data node carries it out, and answers with its report. */
export type Poll = v.InferOutput<typeof poll>;

const message = v.variant("kind", [
  v.object({ kind: v.literal("poll"), poll }),
  v.object({ kind: v.literal("report"), report: nodeReportSchema }),
]);

/** The protocol between the planner and a data node. Both ends need the grant `keep:data`. */
export const placementProtocol = defineProtocol("placement", {
  version: 1,
  message: defineMessage("placement", { maxBytes: messageBytesMax, schema: message }),
});

/** A link between the planner and a data node. */
export type PlacementLink = Link<v.InferOutput<typeof message>, Record<never, number>>;
