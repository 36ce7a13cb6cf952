import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the models of bulk transfers must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [];
