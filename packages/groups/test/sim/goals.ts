import { faultKinds, isLasting, laterFaultKinds } from "./swarm.ts";

/**
 * Situations that must occur at least once in many runs. If one is missing, the runs tested too
 * little and fail.
 */
export const goalsExpected: readonly string[] = [
  "healed",
  "three leaders",
  "storage failed",
  "disk lost",
  "disk lost while another member was away",
  "disk restored",
  "damage found",
  "persistent machine",
  "machine failed to read",
  "crashed in a disk call",
  "deployed",
  "deployed with kills",
  "bootstrapped again",
  "one voter in memory survived",
  ...[...laterFaultKinds, ...faultKinds]
    .filter((kind) => !isLasting(kind))
    .map((kind) => `injected ${kind}`),
];

/** Number of seeds from which on all goals must be reached. */
export const seedsForGoals = 2_000;
