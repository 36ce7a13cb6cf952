import {
  checkDefineArguments,
  checkInteger,
  type LogFacts,
  type OptionNames,
  type Schema,
} from "@mosaik/primitives";
import * as v from "valibot";
import type { Grant } from "../access/grants.ts";

/** A fact of an event. */
export type EventFact = string | number | boolean;

/** An event at a node. */
export interface DiagnosticEvent {
  readonly kind: "event";
  /** The number of the event since the start of the node, from 1. */
  readonly sequence: number;
  /** Wall-clock milliseconds of the node. */
  readonly at: number;
  /** Lower-case words: `connection.opened`. */
  readonly name: string;
  readonly facts: Readonly<Record<string, EventFact>>;
}

/** A number of events that were dropped before they could be sent. */
export interface MissedEvents {
  readonly kind: "missed";
  readonly count: number;
}

/** Something that keeps a node, or a part of it, from working. */
export interface NodeProblem {
  /** Lower-case words, as of events: `seed.unreachable`, `data.removed`. */
  readonly name: string;
  /** A sentence: what is wrong and what to do. */
  readonly message: string;
  /** Details, such as addresses and errors. */
  readonly facts: LogFacts;
  /** The time when it was found, wall-clock milliseconds. */
  readonly since: number;
}

/** The health of a node, as far as it knows. */
export interface NodeStatus {
  /** The present problems, the newest last, at most 64. Each is also a line of the log. */
  readonly problems: readonly NodeProblem[];
}

/**
 * The diagnostics of a node, as its parts contribute to them. Costs next to nothing until a client
 * asks: sections are computed when they are read, and only the newest events are kept.
 */
export interface Diagnostics {
  /**
   * Adds a section. `describe` is called when a client reads it, synchronously, and no more often
   * than its cost allows. It may return a promise if it has to wait for a disk. Such a section can be read,
   * but not followed.
   *
   * @param grantOf - For a section with `isContent`: the grant with which a peer could get the answer to a query from
   * the service itself. Such a peer may read it here too. Default: none, the content is for operators.
   * @throws `RangeError` where a section of that name exists.
   */
  addSection<Value, Query>(
    section: Section<Value, Query>,
    describe: (query: Query) => Value | Promise<Value>,
    grantOf?: (query: Query) => Grant | undefined,
  ): Disposable;
  /**
   * Adds an action. Errors that `act` throws are sent to the client.
   *
   * @throws `RangeError` where an action of that name exists.
   */
  addAction<Input, Output>(
    action: Action<Input, Output>,
    act: (input: Input) => Output | Promise<Output>,
  ): Disposable;
  /** Emits an event. Use events for rare things, because only the newest 4,096 are kept. */
  emit(name: string, facts?: DiagnosticEvent["facts"]): void;
  /**
   * Shows a problem in the `status` of the node until the result is disposed of. Add it once for each cause,
   * not for each attempt, and log it.
   */
  addProblem(name: string, message: string, facts?: LogFacts): Disposable;
}

/** A part of a node's diagnostics that clients can read: its name, version and schema. */
export interface Section<Value, Query = undefined> {
  /** Lower-case words with dots: `connections`, `shop.orders`. */
  readonly name: string;
  /** Raised with every change that an older reader would not understand. */
  readonly version: number;
  /** Plain data: records, arrays, texts, numbers, booleans, bytes; no `null`. */
  readonly value: Schema<Value>;
  /** The schema of queries; a section without it takes none. */
  readonly query: Schema<Query>;
  /**
   * True if it shows what users store or send. Then it is for clients with the grant `operate:node`, and on a
   * node that checks no grants also for programs of the same user on its machine. Default: `false`.
   */
  readonly isContent?: boolean;
}

/** An operation of a node that clients with the grant `operate:node` can run. */
export interface Action<Input, Output> {
  readonly name: string;
  readonly version: number;
  readonly input: Schema<Input>;
  readonly output: Schema<Output>;
}

const sectionOptions: OptionNames<Omit<Section<unknown>, "name">> = {
  version: true,
  value: true,
  query: true,
  isContent: "boolean",
};

const actionOptions: OptionNames<Omit<Action<unknown, unknown>, "name">> = {
  version: true,
  input: true,
  output: true,
};

/**
 * Declares a section, for the nodes that have it and the clients that read it.
 *
 * @throws `RangeError` where the name is not lower-case words with dots, or the version is not an
 * integer from 1 to 65535.
 * @example
 * ```ts
 * import { defineSection } from "@mosaik/transport/advanced";
 * import * as v from "valibot";
 *
 * const Cache = defineSection("cache", { version: 1, value: v.object({ entries: v.number() }) });
 * console.log(Cache.name); // cache
 * ```
 */
export function defineSection<Value>(
  name: string,
  options: {
    readonly version: number;
    readonly value: Schema<Value>;
    readonly isContent?: boolean;
  },
): Section<Value>;
export function defineSection<Value, Query>(
  name: string,
  options: {
    readonly version: number;
    readonly value: Schema<Value>;
    readonly query: Schema<Query>;
    readonly isContent?: boolean;
  },
): Section<Value, Query>;
export function defineSection<Value>(
  name: string,
  options: Omit<Section<Value, unknown>, "name" | "query"> & { readonly query?: Schema },
): Section<Value, unknown> {
  checkDefineArguments("defineSection", name, options, sectionOptions);
  checkName(name, options.version);
  return { name, query: v.undefined(), ...options };
}

/**
 * Declares an action, for the nodes that have it and the clients that run it.
 *
 * @throws as {@link defineSection}.
 */
export function defineAction<Input, Output>(
  name: string,
  options: Omit<Action<Input, Output>, "name">,
): Action<Input, Output> {
  checkDefineArguments("defineAction", name, options, actionOptions);
  checkName(name, options.version);
  return { name, ...options };
}

function checkName(name: string, version: number): void {
  if (!/^[a-z][a-z0-9-]{0,31}(\.[a-z0-9-]{1,32}){0,3}$/.test(name)) {
    const form = "up to four lower-case words with dots between them, such as shop.orders";
    throw new RangeError(`invalid name "${name}": expected ${form}`);
  }
  checkInteger(`the version of "${name}"`, version, 1, 0xffff);
}
