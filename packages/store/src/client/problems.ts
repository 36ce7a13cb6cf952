// The problems that a client of the data nodes reports. `mosaik explain` needs an explanation of each.
import { defineProblem } from "@mosaik/transport";

/** The data nodes hold the key space `found` instead of the key space that this client `used`. */
export const DataLost = defineProblem<{ space: string; used: string; found: string }>("data.lost", {
  severity: "error",
  title: (_, node) => `${node} has lost the data that it used`,
  remedy: "bring the former data nodes back, or restore a backup",
});

export const ElectionBlocked = defineProblem<{ name: string }>("election.blocked", {
  severity: "warning",
  title: (_, node) => `${node} cannot take part in an election`,
  remedy: "check the data nodes, and the grants of this node",
});
