// The problems that a data node reports. `mosaik explain` needs an explanation of each.
import { defineProblem } from "@mosaik/transport";
import { defaultSpace } from "../engine/spaces/names.ts";

function spaceInTitle(space: string): string {
  return space === defaultSpace ? "The key space" : `The space ${space}`;
}

export const DataNodeRefused = defineProblem<{ space: string }>("data.refused", {
  severity: "error",
  title: (_, node) => `${node} is refused as a data node`,
  remedy: "check its `dir` and `data` options against those of the other data nodes",
});

/** Two sets of data nodes have started the same space, and do not share their data. */
export const SpaceSplit = defineProblem<{ space: string }>("data.split", {
  severity: "error",
  title: ({ space }) => `${spaceInTitle(space)} exists twice`,
  remedy: "choose the data nodes whose data to keep, as the log of the reporting node explains",
});

/** The space has reached its quota, and refuses writes that grow it. */
export const SpaceFull = defineProblem<{ space: string }>("data.full", {
  severity: "error",
  title: ({ space }) => `${spaceInTitle(space)} is full`,
  remedy:
    "start or replace any data node that is down; otherwise delete data, or restart the data nodes one by one with a higher --quota or quotaBytes",
});

/** The space is close to its quota. */
export const SpaceNearlyFull = defineProblem<{ space: string }>("data.nearly-full", {
  severity: "warning",
  title: ({ space }) => `${spaceInTitle(space)} is nearly full`,
  remedy:
    "start or replace any data node that is down; otherwise delete data, or restart the data nodes one by one with a higher --quota or quotaBytes",
});

/** A space cannot be founded, or cannot get one of its replicas. */
export const PlacementBlocked = defineProblem<{ space: string }>("data.placement", {
  severity: "warning",
  title: ({ space }) => `${spaceInTitle(space)} is not on the data nodes that it needs`,
  remedy: "`mosaik doctor` says what is in the way, and what to do",
});

export const ReplicasFailing = defineProblem("data.replicas-failing", {
  severity: "warning",
  title: (_, node) => `${node} cannot change the spaces that it holds`,
  remedy: "check its disk, and read the error in its log",
});
