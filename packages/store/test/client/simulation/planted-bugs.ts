import type { PlantedBug } from "@mosaik/simulator";

/** The bugs that the workload `reconnect` must find. */
export const reconnectBugs: readonly PlantedBug[] = [
  {
    name: "keeps-old-addresses",
    bug: "A node without a data node does not resolve its seeds again.",
    patches: [
      {
        from: "!isSeed(contact) || failures?.refusal",
        to: "!isSeed(contact) || failures?.refusal || contact.isResolved",
      },
    ],
    violation: /not true that the data nodes have met/,
    needs: (_, { seeds }) => seeds === "name",
    seed: 2,
  },
];
