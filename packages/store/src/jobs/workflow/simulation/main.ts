// `pnpm sim workflows`: the simulation of workflows. See `runCampaign` for its options, and `planOf` for its seeds.
import { runCampaign } from "../../../../../groups/test/campaign.ts";
import { plantable } from "../../queue/simulation/mutants.ts";
import { mutants } from "./mutants.ts";

const load = () => import("./simulation.ts");
process.exitCode = (await runCampaign({ program: import.meta.filename, mutants, plantable, load }))
  ? 0
  : 1;
