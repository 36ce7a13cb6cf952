import { discovery } from "@mosaik/discovery";
import type { Codec } from "@mosaik/primitives";
import {
  checkSubject,
  onSubscriberWarning,
  publishAndClose,
  type TopicWarning,
} from "@mosaik/streams/internal";
import {
  defineTopic,
  parseTrustedPattern,
  type TopicDefinition,
  type TopicGap,
  type Topics,
  topics,
} from "@mosaik/streams/topics";
import { composeNode } from "@mosaik/transport";
import { countOf } from "mosaik/internal";
import { readArgument, readBytes } from "../config/input.ts";
import type { JoinFlags } from "../config/options.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { type BaseInit, type CliNode, cliDiagnostics, withCustomNode } from "../network/join.ts";
import { peerLabel } from "../output/peer-label.ts";
import { notice, Printer } from "../output/printer.ts";
import { parsePayload, printPayload } from "../output/values.ts";
import { codecs, type StreamFormat } from "./streams/definition.ts";

type TopicFlags = JoinFlags & Pick<StreamFormat, "codec">;

/**
 * Prints the messages of a topic whose subjects match a pattern, and reports on stderr what it has missed. It exits
 * with 6 if a publisher refuses it or uses another codec at the start. Later refusals are only reported.
 */
export async function subscribeToTopic(
  environment: Environment,
  name: string,
  pattern: string,
  options: TopicFlags & { readonly limit?: number | undefined },
): Promise<void> {
  const topic = topicOf(name, options);
  const subjects = parseTrustedPattern(pattern);
  const printer = new Printer(environment, options, "ndjson");
  await withCustomNode(environment, options, startTopicNode, async (session) => {
    const { node, signal } = session;
    let refusal: CliError | undefined;
    let isSubscribed = false;
    onSubscriberWarning(node.topics, topic, (warning) => {
      const error = refusalOf(warning);
      // A publisher that appears later must not end a subscription that works for the others.
      if (error !== undefined && !isSubscribed) refusal ??= error;
      else
        notice(
          environment,
          options,
          `warning: ${error ? `${error.message}: ${error.hint}` : warning.message}`,
        );
    });
    const onGap = ({ count, reason, publisher }: TopicGap): void => {
      if (reason === "not-allowed") return; // its warning says more
      const missed =
        count === undefined ? "may have missed messages" : `missed ${countOf(count, "message")}`;
      notice(environment, options, `${missed} from ${peerLabel(publisher)}: ${reason}`);
    };
    const messages = await node.topics.subscribe(topic, subjects, { onGap, signal });
    signal.throwIfAborted();
    if (refusal !== undefined) throw refusal;
    isSubscribed = true;
    notice(environment, options, `subscribed to '${pattern}' of the topic '${name}'`);
    let left = options.limit ?? Number.POSITIVE_INFINITY;
    for await (const { subject, value, publisher } of messages) {
      const label = `${peerLabel(publisher)}  ${subject}`;
      const facts = { publisher, subject };
      printPayload(printer, value, topic.codec, { label, facts, field: "value" });
      if (--left === 0) return;
      await printer.drained();
    }
    signal.throwIfAborted();
  });
}

/**
 * Publishes one message, and prints to how many nodes it was sent. It fails if a subscribing node refuses it or uses
 * another codec, but the others still receive it. A node that cannot be reached causes only a warning. The other nodes
 * apply the topic's schema and `allow` rules to the command, but the command applies neither to them.
 */
export async function publishToTopic(
  environment: Environment,
  name: string,
  subject: string,
  given: string,
  options: TopicFlags,
): Promise<void> {
  const topic = topicOf(name, options);
  checkSubject(subject);
  const value =
    given === "-" && options.codec === "raw"
      ? await readBytes(environment)
      : parsePayload(await readArgument(environment, given), topic.codec);
  const printer = new Printer(environment, options);
  await withCustomNode(
    environment,
    options,
    startTopicNode,
    async ({ node, deadline }) => {
      const report = await publishAndClose(node.topics, topic, subject, value, deadline);
      const { warning: failure, subscribers } = report;
      if (failure !== undefined) {
        const others = subscribers.filter((peer) => peer !== failure.facts["peer"]).length;
        if (others > 0)
          notice(
            environment,
            options,
            `the message was also sent to ${countOf(others, "other node")}`,
          );
        throw failureOf(failure);
      }
      const nodes = subscribers.length;
      const text = `sent to ${countOf(nodes, "node")} with a subscription to '${subject}'`;
      printer.one({ topic: name, subject, nodes }, () => [[{ text }]]);
      for (const peer of report.unlinked) {
        const warning = `warning: ${peerLabel(peer)} subscribes to this topic, but was not reached`;
        notice(environment, options, warning);
      }
    },
    { listen: "for-peers" },
  );
}

function startTopicNode(init: BaseInit): Promise<CliNode & { readonly topics: Topics }> {
  return composeNode({
    ...init,
    services: { discovery: discovery(), diagnostics: cliDiagnostics(), topics: topics() },
  });
}

/** A client may not read the diagnostics of other nodes, so it cannot look the codec up. */
function topicOf(name: string, { codec = "superjson" }: TopicFlags): TopicDefinition<unknown> {
  // Only the program that defines the topic knows the type of its values.
  return defineTopic<unknown>(name, { codec: codecs[codec] as Codec<unknown> });
}

/** The error for a subscriber's warning, if it says that a publisher sends nothing to this node. */
function refusalOf({
  facts: { peer, publisher, grant, codec },
}: TopicWarning): CliError | undefined {
  // Without `publisher`, the grant is one that the other node lacks.
  if (publisher !== undefined && grant !== undefined)
    return notAllowed(publisher, "subscription", grant);
  return codec === undefined ? undefined : otherCodec(peer, codec);
}

/** The error for a publisher's warning. */
function failureOf({ facts: { peer, grant, codec } }: TopicWarning): CliError {
  if (grant !== undefined) return notAllowed(peer, "message", grant);
  if (codec !== undefined) return otherCodec(peer, codec);
  return new CliError("UNKNOWN_OUTCOME", `${labelOf(peer)} has not confirmed the message`);
}

function notAllowed(peer: unknown, what: string, grant: unknown): CliError {
  return new CliError("NOT_ALLOWED", `${labelOf(peer)} refused the ${what}`, {
    hint: `match the topic's allow rule, for example with --tag; if the network checks grants, use a ticket with ${grant}`,
  });
}

function otherCodec(peer: unknown, id: unknown): CliError {
  const [name] = Object.entries(codecs).find(([, codec]) => codec.id === id) ?? [];
  return new CliError("INCOMPATIBLE", `${labelOf(peer)} uses the codec '${id}' for this topic`, {
    hint: name === undefined ? "use a program that has this codec" : `add --codec ${name}`,
  });
}

function labelOf(peer: unknown): string {
  return typeof peer === "string" ? peerLabel(peer) : "a node";
}
