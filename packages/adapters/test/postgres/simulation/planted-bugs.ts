import type { PlantedBug } from "@mosaik/simulator";

/** Bugs that the model must find. */
export const plantedBugs: readonly PlantedBug[] = [
  {
    name: "no-receipt",
    bug: "a new relay adds the rows that the last relay could not delete",
    seed: 1,
  },
  {
    name: "overtakes-held-row",
    bug: "a row is added although an earlier row of its key is held",
    seed: 2,
  },
  {
    name: "trusts-network-name",
    bug: "the relay of a laptop takes the rows, because its network has the same name",
    seed: 2,
  },
  {
    name: "forgets-failed-call",
    bug: "a transaction commits without the row of a call whose error it has caught",
    seed: 2,
  },
  {
    name: "signal-overtakes-job",
    bug: "a signal is sent while its job is in the table, and is lost on an ended job with the same id",
    seed: 2,
  },
];
