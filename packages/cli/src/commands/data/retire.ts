import { defaultSpace, RetireAction } from "@mosaik/store/internal";
import type { ActFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { withNode } from "../../network/join.ts";
import { confirm } from "../../output/confirm.ts";
import { Printer } from "../../output/printer.ts";
import { readDataNodes } from "./data-nodes.ts";
import { askPlanner, recordOf } from "./planner.ts";

/** Ends a named space, so that it is no longer expected and its data nodes move its files aside. */
export async function retire(
  environment: Environment,
  space: string,
  options: ActFlags & { readonly force?: boolean | undefined },
): Promise<void> {
  const printer = new Printer(environment, options);
  if (space === defaultSpace)
    throw new CliError("USAGE", "the default space cannot be retired: every network needs it");
  const force = options.force === true;
  await withNode(environment, options, async (session) => {
    recordOf((await readDataNodes(environment, options, session)).placement, space);
    const loss = force ? "all its data" : "its locks, elections and schedules";
    await confirm(environment, options, `retire the space '${space}', and give up ${loss}?`);
    await askPlanner(environment, options, session, {
      send: (planner, signal) => planner.act(RetireAction, { space, force }, { signal }),
      isDone: (placement) => recordOf(placement, space).state === "retired",
    });
    printer.one({ space, retired: true }, () => [
      [{ text: `the space '${space}' is retired` }],
      [{ text: "its data nodes keep its files as groups/GROUP.retired until you delete them" }],
    ]);
  });
}
