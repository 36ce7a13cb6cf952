import {
  type Clock,
  type Infer,
  isMosaikError,
  type Logger,
  type SwitchableLogger,
} from "@mosaik/primitives";
import {
  inspectable,
  type MetricSnapshot,
  readValue,
  TokenBucket,
} from "@mosaik/primitives/internal";
import { diagnosticsLimits } from "../config.ts";
import {
  LogNamespacesAction,
  LogsSection,
  MetricsSection,
  ProblemsSection,
} from "./built-in-sections.ts";
import type { Plain } from "./delta.ts";
import type { Diagnostics } from "./diagnostics.ts";
import { describeProblems } from "./problem-registry.ts";
import type { DiagnosticsRegistry, RegisteredSection } from "./registry.ts";
import type { TransferStream } from "./transfer.ts";
import type { failures } from "./wire.ts";

/** The outcome of a request. */
export type DiagnosticsResponse =
  | { readonly ok: true; readonly value: Plain }
  | { readonly ok: false; readonly why: (typeof failures)[number]; readonly text: string };

/** The value of a section. The promise never rejects. */
type SectionResponse = DiagnosticsResponse | Promise<DiagnosticsResponse>;

interface SectionCache {
  /** The limit for reads without a query, whose value is kept in `made`. */
  readonly refresh: RefreshLimit;
  /** The limit for reads with a query, each of which has a value of its own. */
  readonly queries: RefreshLimit;
  /** Its tokens are milliseconds of work. While some are left, a single read does not use `made`. */
  readonly budget: TokenBucket;
  made: SectionResponse | undefined;
}

/**
 * Answers requests for the sections and actions of a registry. Only the diagnostics service imports this file, so a page
 * without that service does not bundle it.
 */
export class DiagnosticsResponder {
  readonly #sections: DiagnosticsRegistry["sections"];
  readonly #actions: DiagnosticsRegistry["actions"];
  readonly #caches = new WeakMap<RegisteredSection, SectionCache>();
  readonly #clock: Clock;
  readonly #log: Logger;

  constructor({ sections, actions }: DiagnosticsRegistry, clock: Clock, log: Logger) {
    this.#sections = sections;
    this.#actions = actions;
    this.#clock = clock;
    this.#log = log;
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

  /** True for a transfer that only reads. */
  isDownload(name: string): boolean {
    return this.#actions.get(name)?.direction === "download";
  }

  /** True if the network's secret alone does not allow this query of a section. */
  isRestrictedQuery(name: string, query: unknown): boolean {
    const registered = this.#sections.get(name);
    if (registered?.isRestricted === undefined) return false;
    const asked = readValue(registered.section.query, query);
    return asked.ok && registered.isRestricted(asked.value);
  }

  /** True if the network's secret alone does not allow an action with this input. */
  isRestrictedAction(name: string, input: unknown): boolean {
    const registered = this.#actions.get(name);
    if (registered?.isRestricted === undefined) return false;
    const asked = readValue(registered.action.input, input);
    return asked.ok && registered.isRestricted(asked.value);
  }

  /** True if the same user on this machine may run an action with this input. */
  allowsSameUser(name: string, input: unknown): boolean {
    const registered = this.#actions.get(name);
    if (registered?.allowsSameUser === undefined) return false;
    const asked = readValue(registered.action.input, input);
    return asked.ok && registered.allowsSameUser(asked.value);
  }

  /** Milliseconds until the value of a section may be computed again. */
  dueInMs(name: string, query: unknown): number {
    const registered = this.#sections.get(name);
    const cache = registered && this.#cacheOf(registered);
    const limit = query === undefined ? cache?.refresh : cache?.queries;
    return Math.max(0, (limit?.freshUntilMs ?? 0) - this.#clock.monotonic());
  }

  /**
   * Computes a section anew, unless it has used up its share of the time. A promise stays cached
   * because its cost cannot be measured, and a failure because each one is logged.
   */
  read(name: string, version: number, query: unknown): SectionResponse {
    const registered = this.#sections.get(name);
    if (registered !== undefined && query === undefined) {
      const cache = this.#cacheOf(registered);
      const isAffordable = cache.budget.available(this.#clock.monotonic()) > 0;
      if (isAffordable && !(cache.made instanceof Promise) && cache.made?.ok)
        cache.made = undefined;
    }
    return this.readCached(name, version, query);
  }

  /** Reads a section. The value may have been computed a moment ago. */
  readCached(name: string, version: number, query: unknown): SectionResponse {
    const registered = this.#sections.get(name);
    if (registered?.section.version !== version) return unknownName("section", name, version);
    const asked = readValue(registered.section.query, query);
    if (!asked.ok) return failed("malformed", asked.error.message);
    const cache = this.#cacheOf(registered);
    const from = this.#clock.monotonic();
    const limit = query === undefined ? cache.refresh : cache.queries;
    if (query === undefined && cache.made && !limit.isDue(from)) return cache.made;
    const answer = this.#describe(registered, asked.value);
    const to = this.#clock.monotonic();
    limit.made(from, to);
    if (query === undefined) {
      cache.budget.spend(from, to - from);
      cache.made = answer;
    }
    return answer;
  }

  /** Runs an action, or a transfer if there is a stream. */
  async act(
    name: string,
    version: number,
    input: unknown,
    stream?: TransferStream,
  ): Promise<DiagnosticsResponse> {
    const registered = this.#actions.get(name);
    if (registered?.action.version !== version) return unknownName("action", name, version);
    if ((registered.direction === undefined) !== (stream === undefined))
      return unknownName(stream ? "transfer" : "action", name, version);
    const asked = readValue(registered.action.input, input);
    if (!asked.ok) return failed("malformed", asked.error.message);
    try {
      const output = await registered.act(asked.value, stream);
      for (const section of this.#sections.values()) this.#cacheOf(section).made = undefined; // it may show
      return { ok: true, value: output as Plain }; // the encoder refuses what is not
    } catch (error) {
      if (isMosaikError(error, "INCOMPATIBLE")) return failed("incompatible", textOf(error));
      return failed(isBadInput(error) ? "malformed" : "failed", textOf(error));
    }
  }

  #cacheOf(section: RegisteredSection): SectionCache {
    const cache = this.#caches.get(section) ?? {
      refresh: new RefreshLimit(diagnosticsLimits),
      queries: new RefreshLimit({ ...diagnosticsLimits, freshMs: 0 }),
      budget: new TokenBucket({
        perSecond: diagnosticsLimits.shareMax * 1_000,
        burst: diagnosticsLimits.sectionBurstMs,
        nowMs: this.#clock.monotonic(),
      }),
      made: undefined,
    };
    this.#caches.set(section, cache);
    return cache;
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

/** Adds the sections for the metrics, the problems and the logger of a node. */
export function addBuiltInSections(registry: DiagnosticsRegistry, peer: string): void {
  const { meter, problemRegistry, givenLog } = registry;
  registry.addSection(MetricsSection, () =>
    Object.fromEntries(meter.snapshots.map((one) => [one.metric.name, metricValue(one)])),
  );
  registry.addSection(ProblemsSection, () => describeProblems(problemRegistry, peer));
  if (givenLog !== undefined) addLogDiagnostics(registry, givenLog);
}

/** Adds the section and the action for a logger's namespaces, if the logger has namespaces. */
function addLogDiagnostics(registry: Diagnostics, log: Logger): void {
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

function listed({ name, version }: { name: string; version: number }) {
  return { name, version };
}

function unknownName(
  kind: "section" | "action" | "transfer",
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
