import { quoteArguments } from "@mosaik/primitives/internal";
import {
  type ConsumerGroupReport,
  describeCollection,
  parseTypedValue,
} from "@mosaik/store/internal";
import { countOf } from "mosaik/internal";
import { readArgument } from "../../config/input.ts";
import type { ActFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { type ClientNode, type NodeSession, withNode } from "../../network/join.ts";
import { readMoveEffect } from "../../network/move-effect.ts";
import { confirm } from "../../output/confirm.ts";
import { Printer } from "../../output/printer.ts";
import { connectToData } from "../data/data-nodes.ts";
import { noOffset, openLog } from "./show.ts";

/** Appends an event, and prints its offset. */
export async function appendEvent(
  environment: Environment,
  log: string,
  value: string,
  options: ActFlags & { readonly id?: string | undefined; readonly key?: string | undefined },
): Promise<void> {
  const { id, key } = options;
  const event = parseTypedValue(await readArgument(environment, value));
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    await connectToData(environment, options, session, "act");
    const opened = await openLog(session, log);
    const appended = await opened.append(event, { id, key, signal: session.deadline });
    const { offset, isNew, hasOtherValue } = appended;
    const text = isNew
      ? `appended the event at the offset ${offset}`
      : `the event '${id}' is at the offset ${offset} already${hasOtherValue ? ", with another value" : ""}, so nothing was appended`;
    printer.one({ log, ...appended }, () => [[{ text }]]);
  });
}

/** Moves a consumer group to another position, and prints how many events that has discarded. */
export async function moveConsumerGroup(
  environment: Environment,
  log: string,
  group: string,
  to: "first" | "latest" | number,
  options: ActFlags,
): Promise<void> {
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    await connectToData(environment, options, session, "act");
    const opened = await openLog(session, log);
    await getGroup(session, log, group); // Its error has the hint for a wrong name.
    const effect = await readMoveEffect(session.node.data, { log, group, to }, session.deadline);
    if (effect === undefined) throw new CliError("NOT_FOUND", `'${group}' has just been deleted`);
    const { nextOffset, discards = "no event", notes } = effect;
    if (typeof to === "number" && to > nextOffset) throw noOffset(log, to, nextOffset);
    const later =
      to === "latest" ? ["Events that arrive before you confirm are discarded too."] : [];
    const effects = [`It discards ${discards}.`, ...notes, ...later].join(" ").replace(/\.$/, "");
    await confirm(environment, options, `move '${group}' to ${to}? ${effects}`);
    const start = typeof to === "number" ? { offset: to } : to;
    const move = await opened.consumerGroup(group).seek(start, { signal: session.deadline });
    const text = `moved '${group}' from ${move.from} to ${move.to}, and discarded ${countOf(move.discarded, "unhandled event")}`;
    printer.one({ log, group, ...move }, () => [[{ text }]]);
  });
}

/** Deletes a consumer group, and prints what that has discarded. */
export async function deleteConsumerGroup(
  environment: Environment,
  log: string,
  group: string,
  options: ActFlags,
): Promise<void> {
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    await connectToData(environment, options, session, "act");
    const status = await getGroup(session, log, group);
    if (status.workers > 0) {
      const message = `'${group}' has workers, which would create it again`;
      throw new CliError("REJECTED", message, { hint: "stop its workers first" });
    }
    const question = `delete '${group}' with ${workOf(status)}? This cannot be undone`;
    await confirm(environment, options, question);
    const opened = await openLog(session, log);
    const last = await opened.consumerGroup(group).delete({ signal: session.deadline });
    // Somebody else may have deleted it while the question was open.
    const { lag = 0, deadLetters = 0 } = last ?? {};
    const text = `deleted '${group}' with ${workOf({ lag, deadLetters })}`;
    printer.one({ log, group, lag, deadLetters }, () => [[{ text }]]);
  });
}

function workOf({ lag, deadLetters }: Pick<ConsumerGroupReport, "lag" | "deadLetters">): string {
  return `${countOf(lag, "unhandled event")} and ${countOf(deadLetters, "dead letter")}`;
}

async function getGroup(
  session: NodeSession<ClientNode>,
  log: string,
  name: string,
): Promise<ConsumerGroupReport> {
  const report = await describeCollection(session.node.data, `${log}#${name}`, {
    signal: session.deadline,
  });
  if (report?.group !== undefined) return report.group;
  throw new CliError("NOT_FOUND", `'${log}' has no consumer group '${name}'`, {
    hint: `mosaik event-logs show ${quoteArguments(log)}`,
  });
}
