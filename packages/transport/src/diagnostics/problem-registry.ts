import { type Clock, type Infer, type Logger, type Timer, WatchSource } from "@mosaik/primitives";
import { checkOptions } from "@mosaik/primitives/internal";
import { diagnosticsLimits } from "../config.ts";
import type { ProblemsSection } from "./built-in-sections.ts";
import type { NodeProblem, NodeStatus } from "./diagnostics.ts";
import {
  hasFacts,
  type ProblemDefinition,
  type ProblemReporter,
  remedyOf,
  severities,
} from "./problem.ts";

interface OpenProblem {
  readonly definition: ProblemDefinition;
  /** What other nodes are told, because an application could change the `Date` in `shown`. */
  readonly sinceMs: number;
  /** True once the service that has reported it has closed. */
  readonly isWithdrawn: () => boolean;
  shown: NodeProblem;
  /** The last message that was logged, and when, on the monotonic clock. */
  logged?: { readonly message: string; readonly atMs: number };
  /** When its TTL runs out, on the monotonic clock, and a timer that fires no later than that. */
  expiry?: { atMs: number; readonly timer: Timer } | undefined;
}

/**
 * The current problems of a node. It drops none, because each belongs to something that exists
 * anyway, such as a view or a worker. Only what is sent to readers is limited.
 */
export class ProblemRegistry {
  readonly status: WatchSource<NodeStatus> = new WatchSource<NodeStatus>({ problems: [] });
  readonly #clock: Clock;
  readonly #expiryClock: Clock;
  /** The oldest first. */
  readonly open = new Set<OpenProblem>();

  /** @param expiryClock - Measures the TTLs of problems. */
  constructor(clock: Clock, expiryClock: Clock = clock) {
    this.#clock = clock;
    this.#expiryClock = expiryClock;
  }

  /** Creates the reporter of one owner, which writes to `log`. */
  createReporter(log: Logger, isWithdrawn: () => boolean = () => false): ProblemReporter {
    const own = new Map<string, OpenProblem>();
    let unconfirmed: Set<OpenProblem> | undefined;
    const end = (isOver: (problem: OpenProblem) => boolean): void => {
      for (const [key, problem] of own) {
        if (!isOver(problem)) continue;
        problem.expiry?.timer.cancel();
        own.delete(key);
        this.open.delete(problem);
        const level = problem.definition.logLevel === "debug" ? "debug" : "info";
        log[level](`the problem ${problem.shown.name} is no longer reported`, problem.shown.facts);
        this.#publish();
      }
    };
    const expireAt = (problem: OpenProblem, atMs: number): void => {
      const { expiry } = problem;
      // A problem may be renewed for every lost item, so the timer stays, and finds the later time when it fires.
      if (expiry !== undefined && expiry.atMs <= atMs && atMs < Infinity) {
        expiry.atMs = atMs;
        return;
      }
      expiry?.timer.cancel();
      problem.expiry = undefined;
      if (atMs === Infinity) return;
      const timer = this.#expiryClock.after(
        Math.ceil(Math.max(0, atMs - this.#expiryClock.monotonic())),
        () => {
          problem.expiry = undefined;
          if (next.atMs > this.#expiryClock.monotonic()) expireAt(problem, next.atMs);
          else end((each) => each === problem);
        },
      );
      const next = { atMs, timer };
      problem.expiry = next;
    };
    return {
      set: (definition, facts, message, details, options) => {
        checkOptions("set()", options, { ttlMs: true });
        const { ttlMs = Infinity } = options ?? {};
        if (typeof ttlMs !== "number" || !(ttlMs >= 0))
          throw new RangeError(`ttlMs of set() must be a number of at least 0, got ${ttlMs}`);
        const { name, severity, logLevel = severity === "error" ? "error" : "warn" } = definition;
        const key = name + JSON.stringify(facts, Object.keys(facts).sort());
        const now = this.#clock.now();
        const problem: OpenProblem = own.get(key) ?? {
          definition,
          sinceMs: now,
          isWithdrawn,
          shown: { name, severity, message, facts: { ...facts }, since: new Date(now) },
        };
        unconfirmed?.delete(problem);
        const { logged } = problem;
        const atMs = this.#clock.monotonic();
        expireAt(problem, this.#expiryClock.monotonic() + ttlMs);
        const mayLog = logged === undefined || atMs - logged.atMs >= diagnosticsLimits.problemLogMs;
        if (mayLog && logged?.message !== message) {
          problem.logged = { message, atMs };
          log[logLevel](message, { ...facts, ...details });
        }
        if (own.has(key) && problem.shown.message === message) return;
        problem.shown = { ...problem.shown, message };
        own.set(key, problem);
        this.open.add(problem);
        this.#publish();
      },
      clear: ({ name }, facts = {}) =>
        end(({ shown }) => shown.name === name && hasFacts(shown.facts, facts)),
      has: ({ name }) => own.size > 0 && [...own.values()].some(({ shown }) => shown.name === name),
      replace: (check) => {
        const before = new Set(own.values());
        unconfirmed = before;
        check();
        unconfirmed = undefined;
        end((problem) => before.has(problem));
      },
      [Symbol.dispose]: () => end(() => true),
    };
  }

  #publish(): void {
    this.status.set({ problems: [...this.open].map(({ shown }) => shown) });
  }
}

/**
 * What readers get: the most severe problems, and the number of the rest. Within a severity the
 * kinds take turns, so that a hundred stopped views cannot hide that the node's files were removed.
 */
export function describeProblems(
  { open }: ProblemRegistry,
  peer: string,
): Infer<typeof ProblemsSection.value> {
  const counts = new Map<string, number>();
  const ranked = [...open]
    .filter(({ isWithdrawn }) => !isWithdrawn())
    .map(({ definition, shown, sinceMs }) => {
      const turn = counts.get(shown.name) ?? 0;
      counts.set(shown.name, turn + 1);
      const queue = definition.queue?.(shown.facts);
      return { definition, shown, sinceMs, queue, turn, rank: severities.indexOf(shown.severity) };
    })
    .sort((a, b) => a.rank - b.rank || a.turn - b.turn);
  const rest = ranked.splice(diagnosticsLimits.problemsSentMax);
  const listed = ranked.map(({ definition, shown, sinceMs, queue }) => ({
    ...shown,
    since: sinceMs,
    title: cut(definition.title(shown.facts, peer)),
    message: cut(shown.message),
    remedy: cut(remedyOf(definition, shown.facts)),
    facts: Object.fromEntries(
      Object.entries(shown.facts).map(([name, fact]) => [
        name,
        Number.isFinite(fact) ? fact : cut(String(fact)),
      ]),
    ),
    ...(queue !== undefined && { queue: cut(queue) }),
  }));
  const [worst] = rest;
  return {
    listed,
    ...(worst && { omitted: { count: rest.length, severity: worst.shown.severity } }),
  };
}

function cut(text: string): string {
  return text.slice(0, diagnosticsLimits.factLengthMax).toWellFormed();
}
