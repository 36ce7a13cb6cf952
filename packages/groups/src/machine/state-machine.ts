import { checkType } from "@mosaik/primitives/internal";

/** Where a command is in the log. It is the same on every member. */
export interface ApplyContext {
  /**
   * The position of the log entry. The commands of a batch share a position, and so may concurrent
   * commands. It is therefore no id: number things with a counter in the state.
   */
  readonly position: number;
  /** The term of the leader that accepted the command. It never decreases. */
  readonly term: number;
}

/** What commands and queries do to a state. */
export interface MachineRules<Call> {
  apply(state: object, command: Call, context: ApplyContext): unknown;
  query(state: object, query: Call): unknown;
}

/** A state together with its rules. Every member runs its own machine, and applies the same commands in the same order. */
export interface StateMachine<Command, Result, Query, Answer> extends CustomState {
  /** Applies a command and returns its result synchronously. It throws {@link Rejection} to refuse the command. */
  apply(command: Command, context: ApplyContext): Result;
  /** Answers a query without changing the state. */
  query(query: Query): Answer;
  /** The level whose rules apply, if the definition has `latestLevel`. It is a part of the state, and begins at 1. */
  readonly level?: number | undefined;
  /** Switches to a later level. All members call it at the same position of the log (R20). */
  raiseLevel?(level: number): void;
}

/**
 * A state that writes its own snapshots, because it is very large or is not plain data. The `create` option of
 * {@link defineCustomMachine} returns it, with any further members that the handlers need.
 */
export interface CustomState {
  /**
   * Returns the whole state, in chunks of any size. The group reads and copies all of them before it
   * applies the next command, so a generator may read the live state.
   *
   * You may reuse a chunk's buffer as soon as the next chunk is requested. If equal states give
   * equal chunks, a member can download one snapshot from several members at once.
   *
   * Reading the chunks blocks the process. If this throws, the group keeps working, but its log grows, and
   * `status.value.alarms` reports it.
   */
  snapshot(): Iterable<Uint8Array>;
  /**
   * Loads one chunk of a snapshot into the state, and may keep the chunk. It is called on a fresh
   * state from `create`, once for each chunk, in order, and before any other method.
   *
   * The current state answers queries until the last chunk is loaded, and is then replaced. If
   * `restore` throws, the current state stays and the member halts.
   */
  restore(chunk: Uint8Array): void;
  /**
   * Called when this state replaces the current state, such as after `restore`.
   *
   * @param startsOver - True if the member has moved to another instance of the group, whose
   * positions start again.
   */
  begins?(startsOver: boolean): void;
  /**
   * Called after the last of several commands that arrived together. Use it for work that is too
   * expensive to do after every command.
   */
  settled?(): void;
  /**
   * Returns a hash of the state, of at most a few hundred bytes. Two hashes must be equal if and
   * only if the states are equal. Members compare their hashes periodically, and a member halts if
   * its hash differs from the majority's. Without this method, they compare only results.
   */
  fingerprint?(): Uint8Array;
}

/** The message for an `apply` that returns a promise. Snapshots store it as the mark of a failure, so it must not change. */
export function asynchronousApply(machine: string): string {
  return `\`apply\` of the machine "${machine}" must be synchronous, so that all members change their states in the same order: await what it needs before you call execute(), and put that into the command`;
}

const rejectionBrand = /* @__PURE__ */ Symbol.for("mosaik.rejection");

/**
 * Throw this error from `apply` to refuse a command, before you change the state. The command is rejected on every
 * member, and `execute` fails with `REJECTED` and the reason in `data.reason`. Any other error counts as a bug, and
 * gives `HANDLER_FAILED`.
 *
 * @example
 * ```ts
 * function withdraw(balance: number, amount: number): number {
 *   if (amount > balance) throw new Rejection("insufficient funds");
 *   return balance - amount;
 * }
 * ```
 */
export class Rejection extends Error {
  override readonly name: string = "Rejection";
  /** The reason, cut to 1,024 characters. */
  readonly reason: string;

  constructor(reason: string) {
    checkType("the reason of a Rejection", "a string", reason, typeof reason === "string");
    super(reason);
    this.reason = reason.slice(0, 1_024);
    Object.defineProperty(this, rejectionBrand, { value: true });
  }

  /** Also recognises a second copy of this class: after a hot reload, a machine may have another copy than its node. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    // If the class named itself here, esbuild would rename it to `_Rejection`.
    // biome-ignore lint/complexity/noThisInStatic: `this` is the class after `instanceof`, which may be a subclass
    if (!Object.hasOwn(this, Symbol.hasInstance)) return super[Symbol.hasInstance](value);
    return rejectionBrand in Object(value);
  }
}
