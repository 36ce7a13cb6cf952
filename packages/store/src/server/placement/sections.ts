import { defineAction, defineSection } from "@mosaik/transport";
import * as v from "valibot";
import { drainSchema, nodeReportSchema, obstacleSchema, spaceSchema } from "./planner/reports.ts";

const peer = v.pipe(v.string(), v.regex(/^[0-9a-f]{64}$/));

const section = v.object({
  node: nodeReportSchema,
  /** Present on the data node that leads the default space, and so runs the planner. */
  plan: v.optional(
    v.object({
      /** The spaces whose replicas are being changed. */
      busy: v.array(spaceSchema),
      obstacles: v.array(obstacleSchema),
      /** The drained data nodes, by peer id. */
      drains: v.record(peer, drainSchema),
    }),
  ),
});

/** The value of the {@link PlacementSection}. */
export type PlacementReport = v.InferOutput<typeof section>;

/** What a data node holds and remembers. Every data node has this section, even if it holds nothing. */
export const PlacementSection = defineSection("placement", { version: 1, value: section });

/**
 * Excludes a data node from all spaces, or undoes that. The planner then moves its replicas away. It fails, and changes
 * nothing, if the other data nodes cannot take them. Send it to the data node that runs the planner.
 */
export const DrainAction = defineAction("placement.drain", {
  version: 1,
  input: v.object({ peer, isDrained: v.boolean() }),
  output: v.object({}),
});

/**
 * Ends a named space. Its data nodes move its files aside, and do not found it again. Unless it is forced, it fails if
 * the space does not answer or is not empty. Send it to the data node that runs the planner.
 */
export const RetireAction = defineAction("placement.retire", {
  version: 1,
  input: v.object({ space: spaceSchema, force: v.boolean() }),
  output: v.object({}),
});

/**
 * Lets a lost or retired space be founded again, without its data. It fails if a data node is seen to have data of it.
 * Send it to the data node that runs the planner, or for the default space to every data node.
 */
export const RecreateAction = defineAction("placement.recreate", {
  version: 1,
  input: v.object({ space: spaceSchema }),
  output: v.object({}),
});
