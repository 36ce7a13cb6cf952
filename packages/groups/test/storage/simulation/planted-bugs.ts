import type { PlantedBug } from "@mosaik/simulator";

/** The bugs that the workload `idle-groups` must find. */
export const plantedBugs: readonly PlantedBug[] = [
  {
    name: "unshared-probe",
    bug: "each idle group probes the disk for itself",
    patches: [{ from: "sharedProbe?.succeeded();", to: "" }],
    violation: /the disk was synced/,
    seed: 1,
  },
  {
    name: "neighbour-hides-broken-files",
    bug: "the probes of its neighbours count for a group whose own probe has failed",
    patches: [{ from: "this.#sharesProbes && this.#init.writingMs() === 0", to: "true" }],
    violation: /has not noticed/,
    seed: 1,
  },
];
