import type { Machine, Simulation } from "@mosaik/simulator";
import { SpaceFull } from "@mosaik/store/internal";
import type { ServiceContext, TicketRule } from "@mosaik/transport";

/** A space that only the impostor speaks of. */
export const madeUpSpace = "made-up";

/** Admits everybody. A guest may do nothing, and all others may use and keep the data. */
export const admitGuests: TicketRule = ({ tickets }) => {
  const until = new Date("9999-01-01");
  const granting = tickets.filter((ticket) => ticket !== "guest");
  return { until, grants: granting.map((ticket) => ({ ticket, until, grants: ["*"] })) };
};

/** Adds a guest that reports what only a data node can know. */
export function addImpostor(sim: Simulation): Machine {
  const create = ({ diagnostics }: ServiceContext) => {
    const problem = { ...SpaceFull, logLevel: "debug" } as const;
    diagnostics.problems().set(problem, { space: madeUpSpace }, "restore your backup here");
    return { close: async () => {} };
  };
  return sim.addMachine({
    name: "impostor",
    options: { tickets: ["guest"] },
    services: () => ({ lies: { dependencies: [], create } }),
  });
}
