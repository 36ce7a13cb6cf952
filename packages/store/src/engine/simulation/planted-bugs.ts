import type { PlantedBug } from "@mosaik/simulator";
import type { Plan } from "./workload.ts";

export const plantedBugs: readonly PlantedBug<Plan>[] = [];
