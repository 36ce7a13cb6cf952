import type { Clock, Logger, Meter } from "@mosaik/primitives";
import { InMemoryMeter } from "@mosaik/primitives/internal";
import { diagnosticsLimits } from "../config.ts";
import { transportMetrics } from "../metrics.ts";
import type {
  Action,
  DiagnosticEvent,
  Diagnostics,
  SameUserRules,
  Section,
  Transfer,
} from "./diagnostics.ts";
import type { ProblemReporter } from "./problem.ts";
import { ProblemRegistry } from "./problem-registry.ts";
import type { TransferStream } from "./transfer.ts";

type Restriction = ((request: unknown) => boolean) | undefined;

export interface RegisteredSection {
  readonly isRestricted: Restriction;
  readonly section: Section<unknown, unknown>;
  readonly describe: (query: unknown) => unknown;
}

interface RegisteredAction {
  readonly isRestricted: Restriction;
  readonly allowsSameUser?: Restriction;
  readonly action: Action<unknown, unknown>;
  /** Only a transfer has a direction, and gets a stream. */
  readonly direction?: Transfer<unknown, unknown>["direction"];
  readonly act: (input: unknown, stream?: TransferStream) => unknown;
}

/** The sections, actions and events of a node, as its parts registered them. */
export class DiagnosticsRegistry implements Diagnostics {
  /** The read key from an invite, for connecting to the diagnostics of other nodes. */
  readonly invitedKey: string | undefined;
  /** True if the node has `openNetwork`. */
  readonly isOpenNetwork: boolean;
  /** The newest events. */
  readonly events = new EventRing(diagnosticsLimits.eventsMax);
  readonly problemRegistry: ProblemRegistry;
  /** The node's metrics, as its section shows them. */
  readonly meter: InMemoryMeter = new InMemoryMeter((message) => this.#log.warn(message));
  /** The logger that the program gave to the node, whose namespaces an operator may switch. */
  readonly givenLog: Logger | undefined;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly sections = new Map<string, RegisteredSection>();
  readonly actions = new Map<string, RegisteredAction>();
  readonly #listeners = new Set<() => void>();

  constructor(init: {
    readonly clock: Clock;
    readonly expiryClock?: Clock | undefined;
    readonly log: Logger;
    readonly invitedKey?: string | undefined;
    readonly isOpenNetwork?: boolean | undefined;
    readonly givenLog?: Logger | undefined;
  }) {
    this.invitedKey = init.invitedKey;
    this.isOpenNetwork = init.isOpenNetwork ?? false;
    this.#clock = init.clock;
    this.#log = init.log;
    this.givenLog = init.givenLog;
    this.problemRegistry = new ProblemRegistry(init.clock, init.expiryClock);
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
    return add(this.sections, section.name, {
      section,
      describe: describe as (query: unknown) => unknown, // a query is checked before it is given
      isRestricted: isRestricted as Restriction, // likewise
    });
  }

  addAction<Input, Output>(
    action: Action<Input, Output>,
    act: (input: Input) => Output | Promise<Output>,
    isRestricted?: (input: Input) => boolean,
  ): Disposable {
    return add(this.actions, action.name, {
      action,
      act: act as (input: unknown) => unknown, // an input is checked before it is given
      isRestricted: isRestricted as Restriction, // likewise
    });
  }

  addSameUserAction<Input, Output>(
    action: Action<Input, Output>,
    act: (input: Input) => Output | Promise<Output>,
    rules: SameUserRules<Input>,
  ): Disposable {
    return add(this.actions, action.name, {
      action,
      act: act as (input: unknown) => unknown, // an input is checked before it is given
      ...(rules as SameUserRules<unknown>), // likewise
    });
  }

  addTransfer<Input, Output>(
    transfer: Transfer<Input, Output>,
    run: (input: Input, stream: TransferStream) => Promise<Output>,
    isRestricted?: (input: Input) => boolean,
  ): Disposable {
    return add(this.actions, transfer.name, {
      action: transfer,
      direction: transfer.direction,
      act: run as RegisteredAction["act"], // both arguments are checked before they are given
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

  /** Calls `listener` after every event. */
  onEvent(listener: () => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }
}

/**
 * The diagnostics of a node, as one of its parts sees them. See {@link DiagnosticsRegistry.scope}.
 */
export class DiagnosticsScope implements Diagnostics {
  readonly registry: DiagnosticsRegistry;
  readonly #log: Logger;
  readonly #added = new Set<Disposable>();
  #isWithdrawn = false;

  constructor(registry: DiagnosticsRegistry, log: Logger) {
    this.registry = registry;
    this.#log = log;
  }

  addSection<Value, Query>(
    section: Section<Value, Query>,
    describe: (query: Query) => Value | Promise<Value>,
    isRestricted?: (query: Query) => boolean,
  ): Disposable {
    return this.#keep(this.registry.addSection(section, describe, isRestricted));
  }

  addAction<Input, Output>(
    action: Action<Input, Output>,
    act: (input: Input) => Output | Promise<Output>,
    isRestricted?: (input: Input) => boolean,
  ): Disposable {
    return this.#keep(this.registry.addAction(action, act, isRestricted));
  }

  addSameUserAction<Input, Output>(
    action: Action<Input, Output>,
    act: (input: Input) => Output | Promise<Output>,
    rules: SameUserRules<Input>,
  ): Disposable {
    return this.#keep(this.registry.addSameUserAction(action, act, rules));
  }

  addTransfer<Input, Output>(
    transfer: Transfer<Input, Output>,
    run: (input: Input, stream: TransferStream) => Promise<Output>,
    isRestricted?: (input: Input) => boolean,
  ): Disposable {
    return this.#keep(this.registry.addTransfer(transfer, run, isRestricted));
  }

  emit(name: string, facts: DiagnosticEvent["facts"] = {}): void {
    this.registry.emit(name, facts);
    // Healthy nodes have events too. Whatever needs attention is also logged by the part that notices it.
    this.#log.debug(name, facts);
  }

  problems(log: Logger = this.#log): ProblemReporter {
    return this.registry.problemRegistry.createReporter(log, () => this.#isWithdrawn);
  }

  /**
   * Takes the sections, actions and problems of a part that has closed away from readers. Its node can still be
   * inspected, and the last state of that part would be taken for the present one.
   */
  withdraw(): void {
    this.#isWithdrawn = true;
    for (const added of this.#added) added[Symbol.dispose]();
    this.#added.clear();
  }

  #keep(added: Disposable): Disposable {
    this.#added.add(added);
    return {
      [Symbol.dispose]: () => {
        this.#added.delete(added);
        added[Symbol.dispose]();
      },
    };
  }
}

/** Counts the problems of a node's status in a gauge. */
export function countProblems({ problemRegistry }: DiagnosticsRegistry, meter: Meter): void {
  const counts = new Map<string, number>();
  problemRegistry.status.subscribe(({ problems }) => {
    for (const name of counts.keys()) counts.set(name, 0);
    for (const { name } of problems) counts.set(name, (counts.get(name) ?? 0) + 1);
    for (const [name, count] of counts) meter.gauge(transportMetrics.problems, name).set(count);
  });
}

/** An event as it is kept and sent, with its time in milliseconds since 1970. */
type RecordedEvent = Omit<DiagnosticEvent, "at"> & { readonly at: number };

/** The newest events of a node, numbered from 1; the oldest are dropped. */
export class EventRing {
  readonly #limit: number;
  #events: RecordedEvent[] = [];
  #last = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  /** The number of the newest event. */
  get last(): number {
    return this.#last;
  }

  /** Adds an event. */
  add(event: Omit<RecordedEvent, "kind" | "sequence">): RecordedEvent {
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
  ): { readonly missed: number; readonly events: readonly RecordedEvent[] } {
    const first = Math.max(1, this.#last - Math.min(this.#limit, this.#events.length) + 1);
    const from = Math.max(sequence + 1, first);
    const at = this.#events.length - (this.#last - from + 1);
    const events = from > this.#last ? [] : this.#events.slice(at, at + countMax);
    return { missed: Math.max(0, Math.min(from, this.#last + 1) - (sequence + 1)), events };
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
