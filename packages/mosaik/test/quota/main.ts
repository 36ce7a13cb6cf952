// `pnpm sim quota`: the quota, the limits of collections and eviction, against a model. See `runCampaign` for its options.
import { runCampaign } from "../../../groups/test/campaign.ts";
import { plantable } from "../model/mutants.ts";
import { mutants } from "./mutants.ts";

const load = () => import("./simulation.ts");
const hasPassed = await runCampaign({ program: import.meta.filename, mutants, plantable, load });
process.exitCode = hasPassed ? 0 : 1;
