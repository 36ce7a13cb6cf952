// `pnpm sim streams`: the simulation of streams, consumer groups, keepers and views. See `runCampaign` for its options.
import { runCampaign } from "../../../../groups/test/campaign.ts";
import { mutants, plantable } from "./mutants.ts";

const load = () => import("./simulation.ts");
const hasPassed = await runCampaign({ program: import.meta.filename, mutants, plantable, load });
process.exitCode = hasPassed ? 0 : 1;
