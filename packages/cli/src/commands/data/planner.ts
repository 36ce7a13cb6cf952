// The planner runs on the leader of the default space, so it can move to another data node during any command.

import { isMosaikError, type PeerId } from "@mosaik/primitives";
import type { SpaceRecord } from "@mosaik/store/internal";
import type { DiagnosticsClient } from "@mosaik/transport";
import type { ObservedPlacement } from "mosaik/internal";
import type { ActFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError, messageOf } from "../../errors.ts";
import { inspectToWrite } from "../../network/inspect.ts";
import type { ClientNode, NodeSession } from "../../network/join.ts";
import { notice } from "../../output/printer.ts";
import { pause } from "../../output/repeat.ts";
import { electionWait, quoted, readDataNodes } from "./data-nodes.ts";

/** A change that the planner is asked for. */
interface PlannerRequest {
  readonly send: (planner: DiagnosticsClient, signal: AbortSignal) => Promise<unknown>;
  /** True if the change has been made, perhaps by an attempt whose answer was lost. */
  readonly isDone: (placement: ObservedPlacement<PeerId>) => boolean;
}

/**
 * Sends a request to the planner, and to its successors until one confirms it.
 *
 * @throws `REJECTED` with the planner's reason, and `NOT_ALLOWED`. After `--timeout`, it throws `NO_QUORUM` if there was no
 * planner, and `UNKNOWN_OUTCOME` if none has answered.
 */
export async function askPlanner(
  environment: Environment,
  options: ActFlags,
  session: NodeSession<ClientNode>,
  { send, isDone }: PlannerRequest,
): Promise<void> {
  const { deadline } = session;
  let failure = new CliError(
    "NO_QUORUM",
    "the default space has no leader, so nothing was changed",
    {
      hint: "mosaik data status",
    },
  );
  let hasToldOfElection = false;
  do {
    const { placement } = await readDataNodes(environment, options, session);
    if (placement.planner !== undefined) {
      if (isDone(placement)) return;
      const { peer } = placement.planner;
      const ask = async (): Promise<void> => {
        await using planner = await inspectToWrite(environment, options, session, peer);
        await send(planner, session.deadline);
      };
      try {
        return await ask();
      } catch (cause) {
        if (!isMosaikError(cause) || cause.code === "NOT_ALLOWED") throw cause;
        const hint = "mosaik data status";
        // A refusal is final, unless an earlier attempt may still take effect.
        if (cause.code === "INVALID_VALUE" && failure.code !== "UNKNOWN_OUTCOME")
          throw new CliError("REJECTED", cause.message, { hint });
        const message = `the change may or may not have been made: ${messageOf(cause)}`;
        failure = new CliError("UNKNOWN_OUTCOME", message, { cause, hint });
      }
    } else if (!hasToldOfElection) {
      notice(environment, options, "waiting for the default space to elect a leader");
      hasToldOfElection = true;
    }
    await pause(electionWait.everyMs, session.signal);
  } while (!deadline.aborted);
  throw failure;
}

/** What the data nodes remember of a space. @throws `NOT_FOUND`. */
export function recordOf({ records }: ObservedPlacement, space: string): SpaceRecord {
  const record = records.find(({ name }) => name === space);
  if (record !== undefined) return record;
  const known = records.length > 0 ? `, only ${quoted(records.map(({ name }) => name))}` : "";
  const message = `the data nodes know no space '${space}'${known}`;
  throw new CliError("NOT_FOUND", message, { hint: "mosaik data status" });
}
