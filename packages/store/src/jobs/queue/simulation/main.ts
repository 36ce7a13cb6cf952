// `pnpm sim queue`: the simulation of job queues. See `runCampaign` for its options.
import { runCampaign } from "../../../../../groups/test/campaign.ts";
import { mutants, plantable } from "./mutants.ts";

const load = () => import("./simulation.ts");
process.exitCode = (await runCampaign({ program: import.meta.filename, mutants, plantable, load }))
  ? 0
  : 1;
