import type { Logger, Schema } from "@mosaik/primitives";
import { checkDefineArguments, checkInteger, type OptionNames } from "@mosaik/primitives/internal";
import * as v from "valibot";
import type { ProblemDefinition, ProblemFacts, ProblemReporter } from "./problem.ts";
import type { TransferStream } from "./transfer.ts";

/** The value of one field of an event. */
export type EventFact = string | number | boolean;

/** Something that happened on a node, such as a new connection. */
export interface DiagnosticEvent {
  readonly kind: "event";
  /** The position of the event since the node started, beginning at 1. */
  readonly sequence: number;
  /** When it happened by the node's clock. */
  readonly at: Date;
  /** Lower-case words separated by dots, such as `connection.opened`. */
  readonly name: string;
  /** The details of the event, by name. */
  readonly facts: Readonly<Record<string, EventFact>>;
}

/** Says how many events were dropped before they could be sent. */
export interface MissedEvents {
  readonly kind: "missed";
  readonly count: number;
}

/** Something that keeps a node, or a part of it, from working. */
export interface NodeProblem {
  /** The kind of problem, such as `seed.unreachable` or `data.removed`. */
  readonly name: string;
  /** A sentence that says what is wrong and what to do. */
  readonly message: string;
  /** `error` if something does not work, `warning` if it works with losses, and `notice` if it can wait. */
  readonly severity: ProblemDefinition["severity"];
  /** What the problem is about, such as the address of the seed. The error behind it is in the log. */
  readonly facts: ProblemFacts;
  /** When the problem was found. */
  readonly since: Date;
}

/** The health of a node, as the node itself sees it. Read it from `node.status`. */
export interface NodeStatus {
  /** All current problems, with the newest last. It is empty if the node is healthy. */
  readonly problems: readonly NodeProblem[];
}

/**
 * Lets a service add to the diagnostics of its node. This costs almost nothing until a client asks,
 * because sections are computed when they are read, and only the newest events are kept.
 */
export interface Diagnostics {
  /**
   * Adds a section. `describe` is called when a client reads the section, less often if it is
   * expensive. It may return a promise if it has to wait for a disk, but clients can then only read
   * the section and cannot follow it.
   *
   * @param isRestricted - For a section with `isContent`, returns true if the answer is protected by
   * more than the network's secret, such as a rule or a group key. The secret alone then never opens it.
   * @throws `RangeError` if a section of that name already exists.
   */
  addSection<Value, Query>(
    section: Section<Value, Query>,
    describe: (query: Query) => Value | Promise<Value>,
    isRestricted?: (query: Query) => boolean,
  ): Disposable;
  /**
   * Adds an action. If `act` throws, the error is sent to the client.
   *
   * @param isRestricted - As for {@link addSection}.
   * @throws `RangeError` if an action of that name already exists.
   */
  addAction<Input, Output>(
    action: Action<Input, Output>,
    act: (input: Input) => Output | Promise<Output>,
    isRestricted?: (input: Input) => boolean,
  ): Disposable;
  /**
   * @internal Adds an action that, for the inputs that `allowsSameUser` accepts, is also open to the clients that may
   * download content as the same user on this machine. Accept only what that user could do anyway.
   */
  addSameUserAction<Input, Output>(
    action: Action<Input, Output>,
    act: (input: Input) => Output | Promise<Output>,
    rules: SameUserRules<Input>,
  ): Disposable;
  /**
   * @internal Adds a transfer. No rate limit applies, so `run` must bound its concurrent calls. The stream is aborted
   * when the client stops, stalls or loses its right.
   */
  addTransfer<Input, Output>(
    transfer: Transfer<Input, Output>,
    run: (input: Input, stream: TransferStream) => Promise<Output>,
    isRestricted?: (input: Input) => boolean,
  ): Disposable;
  /**
   * Emits an event. Use events for rare things, because only the newest 4,096 are kept. Texts among
   * the facts are cut to 512 characters.
   */
  emit(name: string, facts?: DiagnosticEvent["facts"]): void;
  /**
   * Creates a reporter for the problems of one owner. They reach `node.status`, `mosaik status`, the
   * alerts and the inspector, but fail no probe. See `defineProblem` for an example.
   *
   * @param log - Where the problems are logged. Default: the log of the service.
   */
  problems(log?: Logger): ProblemReporter;
}

/** A part of a node's diagnostics that clients can read: its name, version and schema. */
export interface Section<Value, Query = undefined> {
  /** Lower-case words separated by dots, such as `connections` or `shop.orders`. */
  readonly name: string;
  /** Increase it with every change that an older reader would not understand. */
  readonly version: number;
  /**
   * The schema of the content. It must be plain data: objects, arrays, strings, numbers, booleans
   * and bytes, but no `null`.
   */
  readonly value: Schema<Value>;
  /** The schema of the query that a client sends when it reads the section. */
  readonly query: Schema<Query>;
  /**
   * True if the section shows application data. Only operators may then read it.
   * If the node checks no grants, programs of the same user on its machine may read it
   * too. Default: `false`.
   */
  readonly isContent?: boolean;
}

/** An operation of a node that its operators can run. */
export interface Action<Input, Output> {
  readonly name: string;
  readonly version: number;
  readonly input: Schema<Input>;
  readonly output: Schema<Output>;
}

/** @internal Who may run an action, apart from operators. */
export interface SameUserRules<Input> {
  /** True if the network's secret alone is not enough. */
  readonly isRestricted: (input: Input) => boolean;
  /** True if it is enough to be the same user on this machine. */
  readonly allowsSameUser: (input: Input) => boolean;
}

/** An action with a stream of bytes. A download needs the right to read content, and an upload the right to act. */
export interface Transfer<Input, Output> extends Action<Input, Output> {
  readonly direction: "download" | "upload";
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
 * Defines a diagnostics section. The nodes that serve it and the clients that read it share the
 * definition.
 *
 * @throws `RangeError` if the name is not lower-case words separated by dots, or the version is not
 * an integer from 1 to 65535.
 * @example
 * ```ts
 * import { defineSection } from "@mosaik/transport";
 *
 * const Cache = defineSection("cache", { version: 1, value: z.object({ entries: z.number() }) });
 * ```
 */
export function defineSection<Value, Query = undefined>(
  name: string,
  options: {
    readonly version: number;
    readonly value: Schema<Value>;
    readonly query?: Schema<Query>;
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
 * Defines a diagnostics action. The nodes that serve it and the clients that run it share the
 * definition.
 *
 * @throws `RangeError` if the name or the version is not valid, as for {@link defineSection}.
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
