import type { PlantedBug } from "@mosaik/simulator";

/** The bugs that the workload `reconnect` must find. */
export const reconnectBugs: readonly PlantedBug[] = [
  {
    name: "keeps-old-addresses",
    bug: "A node without a data node does not resolve its seeds again.",
    needs: (_, { seeds }) => seeds === "name",
    seed: 2,
  },
  {
    name: "waits-for-own-dial",
    bug: "A link waits for a dial that hangs, although its peer has connected through the load balancer.",
    needs: (_, { seeds }) => seeds === "balancer",
    seed: 1,
  },
  {
    name: "trusts-own-data-node",
    bug: "A client asks no other data node while its own answers pings.",
    seed: 24,
  },
  {
    name: "redials-without-backoff",
    bug: "A client dials the load balancer with every ping.",
    needs: (_, { seeds }) => seeds === "balancer",
    seed: 1,
  },
];
