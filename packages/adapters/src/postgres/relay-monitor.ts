import {
  type Digest,
  type Discovery,
  digest,
  type KeyspaceClient,
  type ProblemReporter,
  type Timer,
} from "mosaik/internal/adapters";
import { relayCheckMs } from "./config.ts";
import { OutboxUnattended } from "./problems.ts";

type Context = KeyspaceClient["context"];

const offerKind = "outbox.relay";

/** A node has one monitor for each table, however often `createOutbox` is called. */
const monitors = new WeakMap<Discovery, Map<string, RelayMonitor>>();

/** Returns a node's monitor for the relays of a table. */
export function relayMonitorOf(
  discovery: Discovery,
  context: Context,
  table: string,
): RelayMonitor {
  const tables = monitors.get(discovery) ?? new Map<string, RelayMonitor>();
  const monitor = tables.get(table) ?? new RelayMonitor(discovery, context, table);
  monitors.set(discovery, tables.set(table, monitor));
  return monitor;
}

/**
 * Warns a node that adds rows if no node runs a relay for them. Relays are found in the catalog rather than in their
 * election, so a writer needs neither a grant nor an answer from the data nodes.
 */
export class RelayMonitor {
  readonly #discovery: Discovery;
  readonly #context: Context;
  readonly #table: string;
  readonly #id: Digest;
  #timer: Timer | undefined;
  readonly #problems: ProblemReporter;

  constructor(discovery: Discovery, context: Context, table: string) {
    this.#discovery = discovery;
    this.#context = context;
    this.#problems = context.diagnostics.problems();
    this.#table = table;
    this.#id = digest("mosaik/adapters/outbox/relay", table);
  }

  /** Tells the network that this node runs a relay, until the result is disposed of. */
  announce(): Disposable {
    return this.#discovery.offer(offerKind, this.#id);
  }

  /** Looks for a relay after a while, and again and again until there is one. */
  scheduleCheck(): void {
    this.#timer ??= this.#context.clock.after(relayCheckMs, () => {
      this.#timer = undefined;
      if (!this.#context.signal.aborted) this.#check();
    });
  }

  #check(): void {
    const catalog = this.#discovery.catalog.value;
    const isHere = catalog.me.offers.get(offerKind)?.has(this.#id);
    if (isHere || catalog.offering(offerKind, this.#id).length > 0) {
      this.#problems.clear(OutboxUnattended);
      return;
    }
    this.scheduleCheck();
    if (this.#discovery.isAsking(offerKind, this.#id)) return;
    const table = this.#table;
    const message =
      `this node adds rows to ${table}, but knows of no relay for that table, so the rows may stay there; ` +
      "call outbox.relay(pool) in at least one process of this network";
    this.#problems.set(OutboxUnattended, { table }, message);
  }
}
