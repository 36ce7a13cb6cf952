import { type Codec, rawCodec } from "@mosaik/primitives";
import { waitAtMost } from "@mosaik/primitives/internal";
import { systemClock } from "@mosaik/primitives/system";
import type { Producer } from "@mosaik/streams";
import { readLines } from "../../config/input.ts";
import type { InspectFlags } from "../../config/options.ts";
import { checkZonePeer } from "../../config/zones.ts";
import type { Environment } from "../../environment.ts";
import { inspectablePeers } from "../../network/inspect.ts";
import { type CliNode, type NodeSession, withCustomNode } from "../../network/join.ts";
import { Printer } from "../../output/printer.ts";
import { pause } from "../../output/repeat.ts";
import { parsePayload } from "../../output/values.ts";
import { definitionOf, type StreamFormat, startStreamNode } from "./definition.ts";

/** Options of `streams pub`. */
export type PubOptions = InspectFlags &
  StreamFormat & {
    readonly size?: number | undefined;
    readonly count?: number | undefined;
    readonly interval?: number | undefined;
    readonly waitSubscribers?: number | undefined;
  };

/** Publishes an item, or one for each line of standard input. */
export async function publish(
  environment: Environment,
  name: string,
  given: string,
  options: PubOptions,
): Promise<void> {
  checkZonePeer(name, undefined, "publish from a program that defines the zone");
  const printer = new Printer(environment, options);
  await withCustomNode(
    environment,
    options,
    startStreamNode,
    async (session) => {
      const definition = await definitionOf(environment, name, options, session);
      const { codec } = definition;
      const item = options.size === undefined ? given : fillOf(options.size, codec);
      if (item !== "-") parsePayload(item, codec); // fails before the wait if the item is not valid
      await using producer = session.node.streams.produce(definition);
      const atLeast = options.waitSubscribers ?? 1;
      const subscribed = producer.when.subscribed({ atLeast, signal: session.deadline });
      if (!(await waitAtMost(systemClock, dialledWithinMs, Promise.allSettled([subscribed]))))
        connectToAll(session);
      await subscribed;
      const consumers = producer.consumers.filter(({ passive }) => !passive).length;
      const sent = await sendAll(environment, item, options, producer, session.signal);
      await producer.flush({ signal: session.deadline });
      printer.one({ stream: name, sent, consumers }, () => [
        [{ text: `${sent} items sent to ${consumers} consumers` }],
      ]);
    },
    { listen: "for-peers" },
  );
}

/** How long consumers get to dial the command, in milliseconds. */
const dialledWithinMs = 1_000;

/** Consumers cannot dial a command behind a port-forward, but they use a connection that it has opened. */
function connectToAll({ node, deadline: signal }: NodeSession<CliNode>): void {
  const others = inspectablePeers(node).filter((peer) => !node.connections.value.has(peer));
  void Promise.allSettled(others.map((peer) => node.discovery.sync(peer, { signal })));
}

async function sendAll(
  environment: Environment,
  item: string,
  options: PubOptions,
  producer: Producer<unknown>,
  signal: AbortSignal,
): Promise<number> {
  const { count = 1, interval = 0 } = options;
  let sent = 0;
  const lines = item === "-" ? readLines(environment) : Array(count).fill(item);
  for await (const line of lines) {
    if (item === "-" && line.trim() === "") continue;
    if (sent > 0 && interval > 0) await pause(interval, signal);
    await producer.send(parsePayload(line, producer.definition.codec), { signal });
    sent += 1;
  }
  return sent;
}

/** A text of the given size, as JSON unless the codec is raw. */
function fillOf(size: number, codec: Pick<Codec, "id">): string {
  return codec.id === rawCodec.id ? "x".repeat(size) : `"${"x".repeat(Math.max(0, size - 2))}"`;
}
