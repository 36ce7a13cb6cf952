import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model of failing keys must find. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [];
