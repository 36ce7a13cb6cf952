import {
  type ConsumerGroupReport,
  describeCollection,
  parseTypedValue,
} from "@mosaik/store/internal";
import type { ActFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { type ClientNode, type NodeSession, withNode } from "../../network/join.ts";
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
  const event = parseTypedValue(value);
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

/** Lets a consumer group begin anew at another position. */
export async function moveConsumerGroup(
  environment: Environment,
  log: string,
  group: string,
  to: "first" | "latest" | number,
  options: ActFlags & { readonly discardDeadLetters?: boolean | undefined },
): Promise<void> {
  const { discardDeadLetters = false } = options;
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    await connectToData(environment, options, session, "act");
    const opened = await openLog(session, log);
    const { nextOffset } = await opened.status({ signal: session.deadline });
    const { deadLetters } = await getGroup(session, log, group);
    if (typeof to === "number" && to > nextOffset) throw noOffset(log, to, nextOffset);
    if (deadLetters > 0 && !discardDeadLetters) {
      throw new CliError("REJECTED", `moving '${group}' would discard its dead letters`, {
        hint: `see mosaik queue jobs '${log}#${group}', or pass --discard-dead-letters`,
      });
    }
    const question = `move '${group}' to ${to}? It skips the events before that, and handles all later events, even again`;
    await confirm(environment, options, question);
    const start = typeof to === "number" ? { offset: to } : to;
    await opened.group(group).move(start, { discardDeadLetters, signal: session.deadline });
    printer.one({ log, group, to }, () => [[{ text: `moved '${group}' to ${to}` }]]);
  });
}

/** Deletes a consumer group with its position and its dead letters. */
export async function deleteConsumerGroup(
  environment: Environment,
  log: string,
  group: string,
  options: ActFlags,
): Promise<void> {
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    await connectToData(environment, options, session, "act");
    if ((await getGroup(session, log, group)).workers > 0) {
      const message = `'${group}' has workers, which would create it again`;
      throw new CliError("REJECTED", message, { hint: "stop its workers first" });
    }
    const question = `delete '${group}' with its position and its dead letters? This cannot be undone`;
    await confirm(environment, options, question);
    await (await openLog(session, log)).group(group).delete({ signal: session.deadline });
    printer.one({ log, group }, () => [[{ text: `deleted '${group}'` }]]);
  });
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
    hint: `mosaik log show ${log}`,
  });
}
