import {
  defineMetric,
  inspectable,
  type KeyspaceClient,
  type LogFacts,
  type MeterScope,
  type ProblemReporter,
  quoteForShell,
} from "mosaik/internal/adapters";
import { OutboxCopied, OutboxHeld, OutboxRefused, OutboxStalled } from "./problems.ts";

const metrics = {
  delivered: defineMetric("mosaik_outbox_delivered_total", {
    kind: "counter",
    unit: "rows",
    label: "table",
    help: "Rows that the relay on this node has delivered as jobs, events or signals.",
  }),
  lateSignals: defineMetric("mosaik_outbox_late_signals_total", {
    kind: "counter",
    unit: "signals",
    label: "table",
    help: "Delivered signals that were dropped, because their jobs could no longer receive them.",
  }),
  held: defineMetric("mosaik_outbox_held_rows", {
    kind: "gauge",
    unit: "rows",
    label: "table",
    help: "Rows that were refused, or wait for a refused row. Only the leading relay counts them.",
  }),
  failures: defineMetric("mosaik_outbox_relay_failures_total", {
    kind: "counter",
    unit: "failures",
    label: "table",
    help: "Times that the relay on this node had to start again.",
  }),
};

/** Tells the log, the metrics and `node.status` how a relay is doing. A lasting cause is logged once. */
export class RelayReport implements Disposable {
  readonly #context: KeyspaceClient["context"];
  readonly #table: string;
  readonly #meter: MeterScope;
  readonly #problems: ProblemReporter;
  #hasWarnedOfMemory = false;
  #hasNotedPolling = false;

  constructor(context: KeyspaceClient["context"], table: string) {
    this.#context = context;
    this.#problems = context.diagnostics.problems();
    this.#table = table;
    this.#meter = context.meter.scope();
  }

  delivered(rows: number): void {
    this.#meter.counter(metrics.delivered, this.#table).add(rows);
  }

  lateSignal(facts: LogFacts): void {
    this.#meter.counter(metrics.lateSignals, this.#table).add();
    const message = "a signal from the outbox has come too late for its job, and was dropped";
    this.#context.log.warn(message, { table: this.#table, ...facts });
  }

  /** @param error - the error of one of the rows. */
  held(rows: number, error: string | null = null): void {
    this.#meter.gauge(metrics.held, this.#table).set(rows);
    if (rows === 0) this.#problems.clear(OutboxHeld);
    else {
      const message =
        `${this.#table} has rows that cannot be delivered, and they will be tried again. ` +
        `See why with: SELECT target, key, error FROM ${this.#table} WHERE error IS NOT NULL`;
      this.#problems.set(OutboxHeld, { table: this.#table }, message, { error });
    }
  }

  failed(error: unknown): void {
    this.#meter.counter(metrics.failures, this.#table).add();
    // A connection that was refused at several addresses fails with an `AggregateError` that has no message.
    const cause = error instanceof AggregateError ? error.errors[0] : error;
    const reason = cause instanceof Error ? cause.message : String(cause);
    const message = `the relay of ${this.#table} has failed and keeps trying, and the rows stay in the table: ${reason}`;
    this.#problems.set(OutboxStalled, { table: this.#table }, message, {
      error: inspectable(error),
    });
  }

  /** @param reason - why the table does not belong to the data of a space, or `undefined` if that is over. */
  refused(space: string, reason: string | undefined): void {
    if (reason === undefined) return this.#problems.clear(OutboxRefused, { space });
    const message =
      `the relay leaves the rows of ${this.#table} in the table, because ${reason}. Give each application its own table, ` +
      `or restore the table's data. To give the table and its rows to this network, run \`mosaik outbox bind --table ${quoteForShell(this.#table)}\`, ` +
      "or in development pass { takeOver: true } to relay()";
    this.#problems.set(OutboxRefused, { table: this.#table, space }, message);
  }

  copied(isCopy: boolean): void {
    if (!isCopy) return this.#problems.clear(OutboxCopied);
    this.recovered(); // the database answers
    const message =
      `the relay delivers nothing from ${this.#table}, because its database was restored from a dump, logically replicated, ` +
      "upgraded or renamed, so its rows may have been delivered from the original. To use this database from now on, " +
      `run \`mosaik outbox bind --table ${quoteForShell(this.#table)}\` with \`--waiting-rows run\` or \`--waiting-rows discard\``;
    this.#problems.set(OutboxCopied, { table: this.#table }, message);
  }

  tookOver(reason: string): void {
    const message = `the relay has taken over ${this.#table} and its rows, as its option takeOver allows, although ${reason}`;
    this.#context.log.warn(message, { table: this.#table });
  }

  polls(): void {
    if (this.#hasNotedPolling) return;
    this.#hasNotedPolling = true;
    this.#context.log.info(
      "the relay only polls, because it reaches PostgreSQL through a proxy, which may pass its LISTEN on to other " +
        "clients; lower pollIntervalMs, or pass { listen: true } if the proxy keeps each session on one connection",
      { table: this.#table },
    );
  }

  recovered(): void {
    this.#problems.clear(OutboxStalled);
  }

  inMemory(): void {
    if (this.#hasWarnedOfMemory) return;
    this.#hasWarnedOfMemory = true;
    this.#context.log.warn(
      "the outbox moves rows from PostgreSQL to data nodes that keep them only in memory, so the jobs and events are " +
        "lost when those nodes stop; give the data nodes a dir",
      { table: this.#table },
    );
  }

  [Symbol.dispose](): void {
    this.#problems[Symbol.dispose]();
    this.#meter[Symbol.dispose]();
  }
}
