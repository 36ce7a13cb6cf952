import {
  type Clock,
  type Infer,
  isMosaikError,
  type Logger,
  type Meter,
  type SwitchableLogger,
} from "@mosaik/primitives";
import {
  InMemoryMeter,
  inspectable,
  type MetricSnapshot,
  teeMeter,
  validate,
} from "@mosaik/primitives/internal";
import { diagnosticsLimits } from "../config.ts";
import { transportMetrics } from "../metrics.ts";
import type { Plain } from "./delta.ts";
import type { Action, DiagnosticEvent, Diagnostics, Section } from "./diagnostics.ts";
import type { ProblemReporter } from "./problem.ts";
import { ProblemRegistry } from "./problem-registry.ts";
import { LogNamespacesAction, LogsSection, MetricsSection, ProblemsSection } from "./sections.ts";
import type { failures } from "./wire.ts";

/** The outcome of a request. */
export type DiagnosticsResponse =
  | { readonly ok: true; readonly value: Plain }
  | { readonly ok: false; readonly why: (typeof failures)[number]; readonly text: string };

/** The value of a section. The promise never rejects. */
type SectionResponse = DiagnosticsResponse | Promise<DiagnosticsResponse>;

type Restriction = ((request: unknown) => boolean) | undefined;

interface RegisteredSection {
  readonly isRestricted: Restriction;
  readonly section: Section<unknown, unknown>;
  readonly describe: (query: unknown) => unknown;
  /** The limit for reads without a query, whose value is kept in `made`. */
  readonly refresh: RefreshLimit;
  /** The limit for reads with a query, each of which has a value of its own. */
  readonly queries: RefreshLimit;
  made: SectionResponse | undefined;
}

interface RegisteredAction {
  readonly isRestricted: Restriction;
  readonly action: Action<unknown, unknown>;
  readonly act: (input: unknown) => unknown;
}

/** The sections, actions and events of a node, as its parts registered them. */
export class DiagnosticsRegistry implements Diagnostics {
  /** The read key from an invite, for connecting to the diagnostics of other nodes. */
  readonly invitedKey: string | undefined;
  /** The newest events. */
  readonly events = new EventRing(diagnosticsLimits.eventsMax);
  readonly problemRegistry: ProblemRegistry;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #sections = new Map<string, RegisteredSection>();
  readonly #actions = new Map<string, RegisteredAction>();
  readonly #listeners = new Set<() => void>();

  constructor(init: {
    readonly clock: Clock;
    readonly log: Logger;
    readonly invitedKey?: string | undefined;
  }) {
    this.invitedKey = init.invitedKey;
    this.#clock = init.clock;
    this.#log = init.log;
    this.problemRegistry = new ProblemRegistry(init.clock);
  }

  /**
   * Returns a view of the registry for one part of the node, whose events are also written to its
   * log.
   */
  scope(log: Logger): DiagnosticsScope {
    return new DiagnosticsScope(this, log);
  }

  addSection<Value, Query>(
    section: Section<Value, Query>,
    describe: (query: Query) => Value | Promise<Value>,
    isRestricted?: (query: Query) => boolean,
  ): Disposable {
    return add(this.#sections, section.name, {
      section,
      describe: describe as (query: unknown) => unknown, // a query is checked before it is given
      isRestricted: isRestricted as Restriction, // likewise
      refresh: new RefreshLimit(diagnosticsLimits),
      queries: new RefreshLimit({ ...diagnosticsLimits, freshMs: 0 }),
      made: undefined,
    });
  }

  addAction<Input, Output>(
    action: Action<Input, Output>,
    act: (input: Input) => Output | Promise<Output>,
    isRestricted?: (input: Input) => boolean,
  ): Disposable {
    return add(this.#actions, action.name, {
      action,
      act: act as (input: unknown) => unknown, // an input is checked before it is given
      isRestricted: isRestricted as Restriction, // likewise
    });
  }

  emit(name: string, facts: DiagnosticEvent["facts"] = {}): void {
    this.events.add({ at: this.#clock.now(), name, facts: shortened(facts) });
    for (const listener of this.#listeners) listener();
  }

  problems(log: Logger = this.#log): ProblemReporter {
    return this.problemRegistry.createReporter(log);
  }

  /** Names and versions of the sections. */
  get sections(): { readonly name: string; readonly version: number }[] {
    return [...this.#sections.values()].map(({ section }) => listed(section));
  }

  /** Names and versions of the actions. */
  get actions(): { readonly name: string; readonly version: number }[] {
    return [...this.#actions.values()].map(({ action }) => listed(action));
  }

  /** True for a section that shows what users store or send. */
  isContent(name: string): boolean {
    return this.#sections.get(name)?.section.isContent === true;
  }

  /** True if the network's secret alone does not allow this query of a section. */
  isRestrictedQuery(name: string, query: unknown): boolean {
    const registered = this.#sections.get(name);
    if (registered?.isRestricted === undefined) return false;
    const asked = validate(registered.section.query, query);
    return asked.ok && registered.isRestricted(asked.value);
  }

  /** True if the network's secret alone does not allow an action with this input. */
  isRestrictedAction(name: string, input: unknown): boolean {
    const registered = this.#actions.get(name);
    if (registered?.isRestricted === undefined) return false;
    const asked = validate(registered.action.input, input);
    return asked.ok && registered.isRestricted(asked.value);
  }

  /** Calls `listener` after every event. */
  onEvent(listener: () => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  /** Milliseconds until the value of a section may be computed again. */
  dueInMs(name: string, query: unknown): number {
    const registered = this.#sections.get(name);
    const limit = query === undefined ? registered?.refresh : registered?.queries;
    return Math.max(0, (limit?.freshUntilMs ?? 0) - this.#clock.monotonic());
  }

  /** Reads a section. The value may have been computed a moment ago. */
  read(name: string, version: number, query: unknown): SectionResponse {
    const registered = this.#sections.get(name);
    if (registered?.section.version !== version) return unknownName("section", name, version);
    const asked = validate(registered.section.query, query);
    if (!asked.ok) return failed("malformed", asked.error.message);
    const from = this.#clock.monotonic();
    const limit = query === undefined ? registered.refresh : registered.queries;
    if (query === undefined && registered.made && !limit.isDue(from)) return registered.made;
    const answer = this.#describe(registered, asked.value);
    limit.made(from, this.#clock.monotonic());
    if (query === undefined) registered.made = answer;
    return answer;
  }

  /** Runs an action. */
  async act(name: string, version: number, input: unknown): Promise<DiagnosticsResponse> {
    const registered = this.#actions.get(name);
    if (registered?.action.version !== version) return unknownName("action", name, version);
    const asked = validate(registered.action.input, input);
    if (!asked.ok) return failed("malformed", asked.error.message);
    try {
      const output = await registered.act(asked.value);
      for (const section of this.#sections.values()) section.made = undefined; // it may show
      return { ok: true, value: output as Plain }; // the encoder refuses what is not
    } catch (error) {
      return failed(isBadInput(error) ? "malformed" : "failed", textOf(error));
    }
  }

  #describe({ section, describe }: RegisteredSection, query: unknown): SectionResponse {
    // The encoder refuses a value that is not plain.
    const described = (value: unknown): DiagnosticsResponse => ({
      ok: true,
      value: value as Plain,
    });
    const threw = (error: unknown): DiagnosticsResponse => {
      if (isBadInput(error)) return failed("malformed", textOf(error));
      this.#log.warn("a diagnostics section failed", { section: section.name, error });
      return failed("failed", textOf(error));
    };
    try {
      const value = describe(query);
      return value instanceof Promise ? value.then(described, threw) : described(value);
    } catch (error) {
      return threw(error);
    }
  }
}

/**
 * The diagnostics of a node, as one of its parts sees them. See {@link DiagnosticsRegistry.scope}.
 */
export class DiagnosticsScope implements Diagnostics {
  readonly registry: DiagnosticsRegistry;
  readonly #log: Logger;

  constructor(registry: DiagnosticsRegistry, log: Logger) {
    this.registry = registry;
    this.#log = log;
  }

  addSection<Value, Query>(
    section: Section<Value, Query>,
    describe: (query: Query) => Value | Promise<Value>,
    isRestricted?: (query: Query) => boolean,
  ): Disposable {
    return this.registry.addSection(section, describe, isRestricted);
  }

  addAction<Input, Output>(
    action: Action<Input, Output>,
    act: (input: Input) => Output | Promise<Output>,
    isRestricted?: (input: Input) => boolean,
  ): Disposable {
    return this.registry.addAction(action, act, isRestricted);
  }

  emit(name: string, facts: DiagnosticEvent["facts"] = {}): void {
    this.registry.emit(name, facts);
    // Healthy nodes have events too. Whatever needs attention is also logged by the part that notices it.
    this.#log.debug(name, facts);
  }

  problems(log: Logger = this.#log): ProblemReporter {
    return this.registry.problems(log);
  }
}

/** Adds the section and the action for a logger's namespaces, if the logger has namespaces. */
export function addLogDiagnostics(registry: Diagnostics, log: Logger): void {
  if (!isSwitchable(log)) return;
  registry.addSection(LogsSection, () => ({ namespaces: log.namespaces }));
  registry.addAction(LogNamespacesAction, ({ namespaces }) => {
    log.namespaces = namespaces;
    return { namespaces: log.namespaces };
  });
}

function isSwitchable(log: Logger): log is SwitchableLogger {
  return "namespaces" in log;
}

/**
 * Creates a meter whose numbers are shown in a section. It also passes them on to `other`, if that
 * is given.
 */
export function createNodeMeter(diagnostics: Diagnostics, other: Meter | undefined): Meter {
  const meter = new InMemoryMeter();
  diagnostics.addSection(MetricsSection, () =>
    Object.fromEntries(meter.snapshots.map((one) => [one.metric.name, metricValue(one)])),
  );
  return other === undefined ? meter : teeMeter(meter, other);
}

/** Publishes the problems of a node's status as a section, from which the verdict takes them, and as a gauge. */
export function publishProblems(registry: DiagnosticsRegistry, meter: Meter, peer: string): void {
  const { problemRegistry } = registry;
  registry.addSection(ProblemsSection, () => problemRegistry.describe(peer));
  const counts = new Map<string, number>();
  problemRegistry.status.subscribe(({ problems }) => {
    for (const name of counts.keys()) counts.set(name, 0);
    for (const { name } of problems) counts.set(name, (counts.get(name) ?? 0) + 1);
    for (const [name, count] of counts) meter.gauge(transportMetrics.problems, name).set(count);
  });
}

function metricValue({
  metric,
  numbers,
  distributions,
}: MetricSnapshot): Infer<typeof MetricsSection.value>[string] {
  const { kind, help, unit, label, buckets } = metric;
  return {
    kind,
    help,
    unit,
    numbers: Object.fromEntries(numbers),
    distributions: Object.fromEntries(
      [...distributions].map(([of, { count, sum, atMost }]) => [
        of,
        { count, sum, atMost: [...atMost] },
      ]),
    ),
    ...(label === undefined ? {} : { label }),
    ...(buckets === undefined ? {} : { buckets: [...buckets] }),
  };
}

/** The newest events of a node, numbered from 1; the oldest are dropped. */
export class EventRing {
  readonly #limit: number;
  #events: DiagnosticEvent[] = [];
  #last = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  /** The number of the newest event. */
  get last(): number {
    return this.#last;
  }

  /** Adds an event. */
  add(event: Omit<DiagnosticEvent, "kind" | "sequence">): DiagnosticEvent {
    const added = { kind: "event", sequence: ++this.#last, ...event } as const;
    this.#events.push(added);
    // Half of the array is dropped at once, so that each event costs the same.
    if (this.#events.length >= 2 * this.#limit) this.#events = this.#events.slice(-this.#limit);
    return added;
  }

  /**
   * Returns at most `countMax` of the oldest events after a sequence number, and how many events
   * before them were dropped.
   */
  after(
    sequence: number,
    countMax: number,
  ): { readonly missed: number; readonly events: readonly DiagnosticEvent[] } {
    const first = Math.max(1, this.#last - Math.min(this.#limit, this.#events.length) + 1);
    const from = Math.max(sequence + 1, first);
    const at = this.#events.length - (this.#last - from + 1);
    const events = from > this.#last ? [] : this.#events.slice(at, at + countMax);
    return { missed: Math.max(0, Math.min(from, this.#last + 1) - (sequence + 1)), events };
  }
}

/**
 * Limits how often a value is computed. The more expensive a value was, the longer it stays fresh,
 * so that all computations together take at most a share of the time.
 */
export class RefreshLimit {
  readonly #freshMs: number;
  readonly #shareMax: number;
  #freshUntil = Number.NEGATIVE_INFINITY;

  constructor(init: {
    /** A value stays fresh for at least this long. */
    readonly freshMs: number;
    /** The largest share of the time that computing it may take. */
    readonly shareMax: number;
  }) {
    this.#freshMs = init.freshMs;
    this.#shareMax = init.shareMax;
  }

  /** True if the value may be computed again. */
  isDue(nowMs: number): boolean {
    return nowMs >= this.#freshUntil;
  }

  /** The time until which the last value is fresh. */
  get freshUntilMs(): number {
    return this.#freshUntil;
  }

  /** Records that the value was computed, and how long that took. */
  made(fromMs: number, toMs: number): void {
    this.#freshUntil = fromMs + Math.max(this.#freshMs, (toMs - fromMs) / this.#shareMax);
  }
}

function add<Item>(items: Map<string, Item>, name: string, item: Item): Disposable {
  const { sectionsMax } = diagnosticsLimits;
  if (items.has(name)) {
    throw new RangeError(`"${name}" is registered already: dispose of the other one first`);
  }
  if (items.size >= sectionsMax) {
    throw new RangeError(`cannot register "${name}": a node has at most ${sectionsMax} of these`);
  }
  items.set(name, item);
  return {
    [Symbol.dispose]: () => {
      if (items.get(name) === item) items.delete(name);
    },
  };
}

/** Cuts long texts, because a client would refuse the event, and with it all later events. */
function shortened(facts: DiagnosticEvent["facts"]): DiagnosticEvent["facts"] {
  const cut = { ...facts };
  for (const [name, fact] of Object.entries(facts)) {
    if (typeof fact === "string") cut[name] = fact.slice(0, diagnosticsLimits.factLengthMax);
  }
  return cut;
}

function listed({ name, version }: { name: string; version: number }) {
  return { name, version };
}

function unknownName(
  kind: "section" | "action",
  name: string,
  version: number,
): DiagnosticsResponse {
  return failed("unknown", `this node has no ${kind} "${name}" of version ${version}`);
}

function failed(why: (typeof failures)[number], text: string): DiagnosticsResponse {
  return { ok: false, why, text: text.slice(0, 512) };
}

/** Whether a section or an action has refused its input, which is a fault of the request and not of this node. */
function isBadInput(thrown: unknown): boolean {
  const error = inspectable(thrown);
  return error instanceof RangeError || isMosaikError(error, "INVALID_VALUE");
}

function textOf(thrown: unknown): string {
  const error = inspectable(thrown);
  return error instanceof Error ? error.message : String(error);
}
