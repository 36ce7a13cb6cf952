import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./plan.ts";

export const plantedBugs: readonly PlantedBug<Plan>[] = [];
