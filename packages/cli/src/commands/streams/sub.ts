import { createRequire } from "node:module";
import { resolve } from "node:path";
import { type Codec, isMosaikError, type PeerId, type Schema } from "@mosaik/primitives";
import { onAbort, quoteForShell, validate } from "@mosaik/primitives/internal";
import { systemClock } from "@mosaik/primitives/system";
import type { Consumer, Delivery } from "@mosaik/streams";
import { roleFrom } from "mosaik/internal";
import type { InspectFlags } from "../../config/options.ts";
import { checkModuleEncoding } from "../../config/secrets.ts";
import { checkZonePeer } from "../../config/zones.ts";
import type { Environment } from "../../environment.ts";
import { CliError, messageOf, whileWaiting } from "../../errors.ts";
import { type CliNode, type NodeSession, withCustomNode } from "../../network/join.ts";
import {
  argumentFor,
  formatChoice,
  type PeerChoice,
  peersOfStream,
  selectPeers,
} from "../../network/names.ts";
import { peerLabel } from "../../output/peer-label.ts";
import { notice, Printer } from "../../output/printer.ts";
import { pause } from "../../output/repeat.ts";
import { printPayload } from "../../output/values.ts";
import { definitionOf, type StreamFormat, startStreamNode } from "./definition.ts";
import { parseFilter } from "./filter.ts";
import { readStreams } from "./list.ts";

/** Options of `streams sub`. */
export type SubOptions = InspectFlags &
  StreamFormat &
  PeerChoice & {
    readonly limit?: number | undefined;
    readonly filter?: readonly string[] | undefined;
    readonly schema?: string | undefined;
    readonly consume?: boolean | undefined;
  };

/**
 * Prints the matching items of a stream as they arrive, and gaps where it has missed items. It waits for a producer,
 * and exits with 3 if the stream has none by `--timeout`.
 */
export async function subscribe(
  environment: Environment,
  nameOrId: string,
  options: SubOptions,
): Promise<void> {
  checkZonePeer(nameOrId, options.peer);
  const printer = new Printer(environment, options, "ndjson");
  const conditions = (options.filter ?? []).map(parseFilter);
  const schema = options.schema === undefined ? undefined : schemaOf(environment, options.schema);
  await withCustomNode(environment, options, startStreamNode, async (session) => {
    const { node, signal } = session;
    const definition = await definitionOf(environment, nameOrId, options, session);
    const { name, id } = definition;
    checkZonePeer(name, options.peer);
    const producers = peersOfStream(node, id, "producer");
    await using consumer = node.streams.consume(definition, {
      peers: selectPeers(producers, options),
      passive: options.consume !== true,
    });
    if (producers.length === 0) notice(environment, options, `waiting for a producer of '${name}'`);
    const { deadline } = session;
    await Promise.race([
      consumer.when.subscribed({ signal: deadline }),
      whenRefused(consumer, options, deadline, () =>
        acceptedRoles(environment, options, session, name),
      ),
    ]).catch((error: unknown) => {
      if (!isMosaikError(error, "TIMEOUT")) throw error;
      if (peersOfStream(node, id, "producer").length === 0) throw noProducer(definition, options);
      throw whileWaiting(error, `a producer of '${name}' to accept the subscription`);
    });
    notice(
      environment,
      options,
      `subscribed to '${name}' from ${consumer.producers.length} producers`,
    );
    using _joining = printer.joinWrites();
    const tell = (text: string): void => {
      printer.flush();
      notice(environment, options, text);
    };
    using _offline = watchOffline(consumer, tell);
    let left = options.limit ?? Number.POSITIVE_INFINITY;
    using _closing = onAbort(signal, () => void consumer.close());
    for await (const delivery of consumer.deliveries()) {
      if (delivery.kind === "item") {
        const schemaError = schemaErrorOf(delivery.item, schema);
        if (schemaError !== undefined) tell(`${peerLabel(delivery.producer)}: ${schemaError}`);
        if (schemaError !== undefined || !conditions.every((holds) => holds(delivery.item)))
          continue;
      } else if (printer.format === "value") {
        tell(`${peerLabel(delivery.producer)}: ${gapText(delivery.count).text}`);
        continue;
      }
      print(printer, delivery, definition.codec);
      if (delivery.kind === "item") left -= 1;
      if (left <= 0) break;
      // Meanwhile the items wait in the consumer's window, and then meet the producer's lag policy.
      await printer.drained();
    }
    signal.throwIfAborted();
  });
}

/** How often to check whether the producers are offline, in milliseconds. */
const offlineCheckMs = 500;

/** Explains why no items come, each time that all producers have gone offline. */
function watchOffline(consumer: Consumer<unknown>, tell: (text: string) => void): Disposable {
  const text = `the producers of '${consumer.definition.name}' are offline: they wait for consumers, and this command only looks. Still waiting; add --consume to count as a consumer`;
  let wereOffline = false;
  const check = (): void => {
    if (consumer.areProducersOffline && !wereOffline) tell(text);
    wereOffline = consumer.areProducersOffline;
    timer = systemClock.after(offlineCheckMs, check);
  };
  let timer = systemClock.after(offlineCheckMs, check);
  return { [Symbol.dispose]: () => timer.cancel() };
}

/** How long to wait for another producer to accept after the first refusals, in milliseconds. */
const otherProducersMs = 500;

/**
 * Fails once all known producers have refused the subscription, or are not selected.
 *
 * @throws `NOT_ALLOWED`, which says what they would accept, or `NOT_FOUND` if the options select none.
 */
async function whenRefused(
  consumer: Pick<Consumer<unknown>, "refusals" | "producers" | "definition">,
  options: SubOptions,
  signal: AbortSignal,
  accepted: () => Promise<readonly string[]>,
): Promise<never> {
  for (;;) {
    await pause(otherProducersMs, signal);
    const { producers, definition } = consumer;
    if (producers.length > 0 || consumer.refusals.size === 0) continue;
    // It is this command that does not want a producer.
    const refusals = new Map([...consumer.refusals].filter(([, why]) => why !== "not-wanted"));
    const hint = `mosaik streams show ${argumentFor(definition.name, definition.id)}`;
    if (refusals.size === 0) throw noProducer(definition, options, hint);
    const reasons = new Set(refusals.values());
    const names = [...refusals.keys()].map(peerLabel).join(", ");
    const message = `${names} refused the subscription to '${definition.name}': ${[...reasons].join(", ")}`;
    const roles = reasons.has("not-allowed") ? await accepted() : [];
    const untried = roles.find((role) => !options.tag?.includes(role));
    throw new CliError("NOT_ALLOWED", message, {
      hint:
        untried === undefined
          ? hint
          : `they accept ${roles.join(", ")}: add --tag ${quoteForShell(untried)}`,
    });
  }
}

function noProducer(
  { name }: { readonly name: string },
  choice: PeerChoice,
  hint = "mosaik streams ls",
): CliError {
  const given = formatChoice(choice);
  const which = given === "" ? "" : ` that matches ${given}`;
  return new CliError("NOT_FOUND", `no node${which} produces the stream '${name}'`, { hint });
}

/** The roles of the present consumers of a stream. */
async function acceptedRoles(
  environment: Environment,
  options: InspectFlags,
  session: NodeSession<CliNode>,
  name: string,
): Promise<readonly string[]> {
  const { streams } = await readStreams(environment, options, session);
  const { peers } = session.node.discovery.catalog.value;
  const subscriptions = streams.find((stream) => stream.name === name)?.subscriptions ?? [];
  const roles = subscriptions.flatMap(({ consumer }) => {
    const entry = peers.get(consumer as PeerId); // the section has peer ids
    return entry === undefined ? [] : [roleFrom(entry)];
  });
  return [...new Set(roles)].sort();
}

/** The reason why an item does not match the schema, if it does not. */
function schemaErrorOf(item: unknown, schema: Schema | undefined): string | undefined {
  const fitting = schema === undefined ? undefined : validate(schema, item);
  return fitting?.ok === false ? fitting.error.message : undefined;
}

function print(printer: Printer, delivery: Delivery<unknown>, codec: Codec<unknown>): void {
  const { producer } = delivery;
  if (delivery.kind === "gap") {
    const gap = delivery.count;
    const facts = { producer, gap: gap ?? "unknown" };
    return printer.item(facts, () => [
      { text: `${peerLabel(producer)}  `, style: "dim" },
      gapText(gap),
    ]);
  }
  const { item, sequence } = delivery;
  const facts = { producer, sequence };
  printPayload(printer, item, codec, { label: peerLabel(producer), facts, field: "item" });
}

function gapText(count: number | undefined) {
  return { text: `${count ?? "some"} items missed`, style: "yellow" } as const;
}

/**
 * Loads the schema that a module exports as its default: of zod, valibot or any other library with
 * Standard Schema. The code of the module is run.
 *
 * @throws `FILE_ERROR` if it cannot be loaded, `USAGE` if it does not export a
 * schema.
 */
function schemaOf(environment: Environment, file: string): Schema {
  const exported: unknown = load(environment, file);
  if (isSchema(exported)) return exported;
  const hint = "export default z.object({ celsius: z.number() })";
  throw new CliError("USAGE", `${file} does not have a schema as its default export`, { hint });
}

function load(environment: Environment, file: string): unknown {
  const path = resolve(environment.cwd, file);
  try {
    const module: unknown = createRequire(path)(path);
    return typeof module === "object" && module !== null && "default" in module
      ? module.default
      : undefined;
  } catch (cause) {
    checkModuleEncoding(environment, file, cause);
    throw new CliError("FILE_ERROR", `${file} cannot be loaded: ${messageOf(cause)}`, { cause });
  }
}

function isSchema(value: unknown): value is Schema {
  const isObject = (typeof value === "object" && value !== null) || typeof value === "function";
  return isObject && "~standard" in value;
}
