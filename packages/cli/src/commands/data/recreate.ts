import { quoteForShell } from "@mosaik/primitives/internal";
import { defaultSpace, RecreateAction } from "@mosaik/store/internal";
import type { DiagnosticsClient } from "@mosaik/transport";
import type { ActFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError, messageOf } from "../../errors.ts";
import { inspectToWrite } from "../../network/inspect.ts";
import { type ClientNode, type NodeSession, withNode } from "../../network/join.ts";
import { completeAdvice } from "../../output/advice.ts";
import { confirm } from "../../output/confirm.ts";
import { peerLabel } from "../../output/peer-label.ts";
import { Printer } from "../../output/printer.ts";
import { type DataNodeAnswers, readDataNodes } from "./data-nodes.ts";
import { askPlanner, recordOf } from "./planner.ts";

/** Lets the data nodes found a lost or retired space again, without its data. */
export async function recreate(
  environment: Environment,
  space: string,
  options: ActFlags,
): Promise<void> {
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    const answers = await readDataNodes(environment, options, session);
    const { generation, state } = recordOf(answers.placement, space);
    checkIsLost(answers, space);
    const question =
      state === "retired"
        ? `start the retired space '${space}' again, without its data?`
        : `are all disks that held the space '${space}' permanently lost? It will start again without data, and one that returns would cause a split brain`;
    await confirm(environment, options, question);
    if (space === defaultSpace) await recreateDefault(environment, options, session);
    else {
      await askPlanner(environment, options, session, {
        send: (planner, signal) => planner.act(RecreateAction, { space }, { signal }),
        isDone: (placement) => recordOf(placement, space).generation > generation,
      });
    }
    printer.one({ space, recreated: true }, () => [
      [
        {
          text: `the space '${space}' starts again without data, once it has its founders${space === defaultSpace ? ", which must run without --join-only" : ""}`,
        },
      ],
      [
        {
          text: completeAdvice(
            environment,
            "watch it with mosaik data status, and restore a backup when it is ready",
          ),
        },
      ],
    ]);
  });
}

/** @throws `REJECTED` if a data node has data of a space, and `UNAVAILABLE` if one cannot say so. */
function checkIsLost({ placement, silent }: DataNodeAnswers, space: string): void {
  const holder = placement.machines.find(({ holds }) =>
    holds.some((replica) => replica.space === space && !replica.isBlank),
  );
  if (holder !== undefined) {
    const message = `${peerLabel(holder.peer)} still has data of the space '${space}', so nothing was changed`;
    const hint = `if its majority is lost, go on with that data: mosaik data recover --space ${quoteForShell(space)}`;
    throw new CliError("REJECTED", message, { hint });
  }
  if (silent.length > 0) {
    const message = `${silent.map(peerLabel).join(", ")} did not answer, and may hold the space '${space}', so nothing was changed`;
    throw new CliError("UNAVAILABLE", message, { hint: "mosaik doctor" });
  }
}

/** Without the default space there is no planner, and each data node has to be told to forget the old one. */
async function recreateDefault(
  environment: Environment,
  options: ActFlags,
  session: NodeSession<ClientNode>,
): Promise<void> {
  // The question may have been open for long, and a holder may have returned.
  const answers = await readDataNodes(environment, options, session);
  checkIsLost(answers, defaultSpace);
  const clients: DiagnosticsClient[] = [];
  try {
    for (const { peer } of answers.placement.machines)
      clients.push(await inspectToWrite(environment, options, session, peer));
    const signal = session.deadline;
    const outcomes = await Promise.allSettled(
      clients.map((client) => client.act(RecreateAction, { space: defaultSpace }, { signal })),
    );
    const failures = clients.flatMap(({ peer }, at) => {
      const outcome = outcomes[at];
      return outcome?.status === "rejected"
        ? `${peerLabel(peer)}: ${messageOf(outcome.reason)}`
        : [];
    });
    if (failures.length === 0) return;
    const message = `not every data node has agreed, and the others may found the default space without them: ${failures.join("; ")}`;
    throw new CliError("UNKNOWN_OUTCOME", message, { hint: "mosaik data status" });
  } finally {
    for (const client of clients) client.close();
  }
}
