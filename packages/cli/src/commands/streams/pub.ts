import { type Codec, isMosaikError, rawCodec } from "@mosaik/primitives";
import { waitAtMost } from "@mosaik/primitives/internal";
import { systemClock } from "@mosaik/primitives/system";
import { parseTypedValue } from "@mosaik/store/internal";
import type { Producer } from "@mosaik/streams";
import { countOf } from "mosaik/internal";
import {
  inLine,
  type ParsedLine,
  RefusedLine,
  readLines,
  readRawLines,
} from "../../config/input.ts";
import type { InspectFlags } from "../../config/options.ts";
import { checkZonePeer } from "../../config/zones.ts";
import type { Environment } from "../../environment.ts";
import { CliError, whileWaiting } from "../../errors.ts";
import { inspectablePeers } from "../../network/inspect.ts";
import { type CliNode, type NodeSession, withCustomNode } from "../../network/join.ts";
import { peersOfStream } from "../../network/names.ts";
import { notice, Printer } from "../../output/printer.ts";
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

const zoneHint = "publish from a program that defines the zone";

/**
 * Publishes an item, or one for each line of standard input. It waits for a consumer, and exits with 3 if the stream
 * has none by `--timeout`.
 */
export async function publish(
  environment: Environment,
  nameOrId: string,
  given: string,
  options: PubOptions,
): Promise<void> {
  checkZonePeer(nameOrId, undefined, zoneHint);
  const printer = new Printer(environment, options);
  await withCustomNode(
    environment,
    options,
    startStreamNode,
    async (session) => {
      const definition = await definitionOf(environment, nameOrId, options, session);
      const { name, id, codec } = definition;
      checkZonePeer(name, undefined, zoneHint);
      const item = options.size === undefined ? given : fillOf(options.size, codec);
      if (item !== "-") parsePayload(item, codec); // fails before the wait if the item is not valid
      await using producer = session.node.streams.produce(definition);
      const atLeast = options.waitSubscribers ?? 1;
      const subscribed = producer.when.subscribed({ atLeast, signal: session.deadline });
      const awaited = `${countOf(atLeast, "consumer")} of '${name}'`;
      if (!(await waitAtMost(systemClock, dialledWithinMs, Promise.allSettled([subscribed])))) {
        connectToAll(session);
        // Consumers that only cannot dial the command come at once now.
        if (peersOfStream(session.node, id, "consumer").length < atLeast)
          notice(environment, options, `waiting for ${awaited}`);
      }
      await subscribed.catch((error: unknown) => {
        const isUnknown = peersOfStream(session.node, id, "consumer").length === 0;
        if (!isUnknown || !isMosaikError(error, "TIMEOUT")) throw whileWaiting(error, awaited);
        const message = `no node consumes the stream '${name}', so nothing was sent`;
        throw new CliError("NOT_FOUND", message, { hint: "mosaik streams ls" });
      });
      const consumers = producer.consumers.filter(({ passive }) => !passive).length;
      const { sent, refusal } = await sendAll(environment, item, options, producer, session.signal);
      // The items before a refused line are delivered too, so that the user can go on from that line.
      await producer.flush({ signal: session.deadline }).catch((error: unknown) => {
        if (refusal !== undefined) notice(environment, options, refusal.message);
        throw whileWaiting(error, `the consumers of '${name}' to take the items`);
      });
      if (refusal !== undefined) throw refusal.after(`${countOf(sent, "item")} sent before it`);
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

/** Sends the item as often as asked, or the lines of standard input up to the first that is refused. */
async function sendAll(
  environment: Environment,
  item: string,
  options: PubOptions,
  producer: Producer<unknown>,
  signal: AbortSignal,
): Promise<{ readonly sent: number; readonly refusal?: RefusedLine }> {
  const { count = 1, interval = 0 } = options;
  const { codec } = producer.definition;
  let sent = 0;
  const send = async (value: unknown): Promise<void> => {
    if (sent > 0 && interval > 0) await pause(interval, signal);
    await producer.send(value, { signal });
    sent += 1;
  };
  if (item !== "-") {
    const value = parsePayload(item, codec);
    while (sent < count) await send(value);
    return { sent };
  }
  const lines =
    codec.id === rawCodec.id
      ? rawItems(environment, options)
      : readLines(environment, parseTypedValue);
  try {
    for await (const { number, value } of lines) {
      await send(value).catch((error: unknown) => {
        throw inLine(number, error);
      });
    }
  } catch (error) {
    if (error instanceof RefusedLine) return { sent, refusal: error };
    throw error;
  }
  return { sent };
}

/** The lines of standard input as they are. A carriage return may be data, so it is pointed out but not removed. */
function rawItems(
  environment: Environment,
  options: PubOptions,
): AsyncIterable<ParsedLine<Uint8Array>> {
  let isTold = false;
  return readRawLines(environment, ({ number, bytes }) => {
    if (!isTold && bytes.at(-1) === 0x0d) {
      isTold = true;
      const text = `line ${number} ends with a carriage return, which stays a part of a raw item`;
      notice(environment, options, text);
    }
    return bytes;
  });
}

/** A text of the given size, as JSON unless the codec is raw. */
function fillOf(size: number, codec: Pick<Codec, "id">): string {
  return codec.id === rawCodec.id ? "x".repeat(size) : `"${"x".repeat(Math.max(0, size - 2))}"`;
}
