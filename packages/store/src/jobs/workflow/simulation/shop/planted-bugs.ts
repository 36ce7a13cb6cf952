import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

/** Bugs that the model of the shop must find, each with another check. */
export const plantedBugs: readonly PlantedBug<Plan>[] = [];
