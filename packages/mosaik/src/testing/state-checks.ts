import { inspect } from "node:util";
import { type ApplyContext, Rejection } from "@mosaik/groups";
import {
  copyPlain,
  findDifference,
  hashState,
  type NamedCall,
  type RawDefinition,
  UnsupportedValueError,
  VersionCommand,
  VersionedMachine,
} from "@mosaik/groups/internal";
import {
  hasSameContent,
  inspectable,
  isPlainObject,
  isPromise,
  isSameValue,
} from "@mosaik/primitives/internal";
import { stateChecking } from "./config.ts";
import { tellAuthor } from "./real-work.ts";

interface StateChecksListener {
  /** Called for each command on each member. */
  readonly applied: () => void;
  /** Called for each mistake. It must not throw. */
  readonly fail: (error: Error) => void;
}

/** Finds the mistakes in an application's state machines that production would reveal only at a snapshot. */
export class StateChecks {
  readonly #host: CheckHost;

  constructor(listener: StateChecksListener) {
    this.#host = { ...listener, unchecked: new Set(), sampled: new Set() };
  }

  /** Returns a definition whose machines give the same results, and are checked. */
  adapt(definition: RawDefinition): RawDefinition {
    if (definition.isBuiltIn) return definition;
    return { ...definition, create: () => new CheckedMachine(definition, this.#host) };
  }

  /** Checks the large states that have changed since their last check. */
  finish(): void {
    for (const machine of this.#host.unchecked) machine.checkedCopy();
  }
}

interface CheckHost extends StateChecksListener {
  /** The machines that have skipped the check of their last command. */
  readonly unchecked: Set<CheckedMachine>;
  /** The names of the machines whose author has been told that checks are skipped. */
  readonly sampled: Set<string>;
}

class CheckedMachine extends VersionedMachine<unknown, unknown, unknown, unknown> {
  readonly #definition: RawDefinition;
  readonly #host: CheckHost;
  // The budgets are separate, so the queries of a test are checked however many commands have filled the state.
  readonly #commands = new CheckBudget();
  readonly #queries = new CheckBudget();
  #lastCommand: unknown;

  constructor(definition: RawDefinition, host: CheckHost) {
    super(definition.versions);
    this.#definition = definition;
    this.#host = host;
  }

  override apply(command: unknown, context: ApplyContext): unknown {
    this.#host.applied();
    if (command instanceof VersionCommand) return this.#applyVersion(command, context);
    const state = this.plainState;
    if (state === undefined) return super.apply(command, context);
    const before = this.#admit(this.#commands) ? this.checkedCopy() : undefined;
    this.#lastCommand = command;
    if (before === undefined) {
      this.#host.unchecked.add(this);
      return super.apply(command, context);
    }
    let ending: "answered" | "rejected" | "failed in" = "failed in";
    try {
      const result = super.apply(command, context);
      if (this.#canEncode(result)) ending = "answered";
      if (
        ending === "answered" &&
        looksLikeNextState(result, state) &&
        isSameValue(before, state)
      ) {
        this.#fail(
          `has changed nothing in the command ${showCall(command)}, but has returned ${show(result)}, which looks like the next state. A result is not stored, so change the state in place. If it is only an answer, give it other fields than the state has`,
        );
      }
      return result;
    } catch (error) {
      if (inspectable(error) instanceof Rejection) ending = "rejected";
      throw error;
    } finally {
      const path = this.#read(
        () => `the command ${showCall(command)}`,
        () => {
          this.#commands.charge(state);
          return ending === "answered" ? undefined : findDifference(before, state);
        },
      );
      if (path !== undefined) {
        this.#fail(
          `has ${ending} the command ${showCall(command)} after changing ${path}. The change is not undone, so throw before you change anything, and return a result that can be encoded`,
        );
      }
    }
  }

  override query(query: unknown): unknown {
    const state = this.plainState;
    const before = state && this.#admit(this.#queries) ? this.checkedCopy() : undefined;
    if (state === undefined || before === undefined) return super.query(query);
    try {
      return super.query(query);
    } finally {
      const path = this.#read(
        () => `the query ${showCall(query)}`,
        () => {
          this.#queries.charge(state);
          return findDifference(before, state);
        },
      );
      if (path !== undefined) {
        this.#fail(
          `has changed ${path} in the query ${showCall(query)}. A query runs on one member only, so change the state only in \`apply\``,
        );
      }
    }
  }

  /** With a longer log, the member would have got this state from a snapshot. */
  override replayed(): void {
    if (this.plainState !== undefined && this.checkedCopy() === undefined) return;
    try {
      this.reload();
    } catch (cause) {
      this.#fail(`cannot be restored from its own snapshot: ${String(cause)}`, { cause });
    }
  }

  /** Copies the plain state, and fails the test if a command that was not checked has made that impossible. */
  checkedCopy(): object | undefined {
    this.#host.unchecked.delete(this);
    return this.#read(
      () => `the command ${showCall(this.#lastCommand)} or an earlier command`,
      () => copyPlain(this.plainState, "state"),
    );
  }

  #admit(budget: CheckBudget): boolean {
    if (budget.admit()) return true;
    const { name } = this.#definition;
    if (this.#host.sampled.has(name)) return false;
    this.#host.sampled.add(name);
    tellAuthor(
      `the state of the machine "${name}" is too large to check at every call, so a change by a query or a rejected command can go unnoticed. Test those with at most about 30 small records.`,
    );
    return false;
  }

  /** A switch of versions counts as rejected, although it replaces the state. */
  #applyVersion(command: VersionCommand, context: ApplyContext): unknown {
    try {
      return super.apply(command, context);
    } catch (error) {
      if (error instanceof UnsupportedValueError)
        this.#failToEncode(`the migration to version ${command.version}`, error);
      throw error;
    }
  }

  /** A command whose result cannot be encoded fails for its caller, although it has changed the state. */
  #canEncode(result: unknown): boolean {
    try {
      if (result !== undefined) this.#definition.result.codec.encode(result);
      return !isPromise(result);
    } catch {
      return false;
    }
  }

  /** Reads the state. It never throws, since that would change the outcome of a command on this member alone. */
  #read<Value>(suspect: () => string, read: () => Value): Value | undefined {
    try {
      return read();
    } catch (error) {
      this.#failToEncode(suspect(), error);
      return undefined;
    }
  }

  #failToEncode(suspect: string, cause: unknown): void {
    const why = cause instanceof Error ? cause.message : String(cause);
    this.#fail(`cannot encode its state after ${suspect}: ${why}`, { cause });
  }

  #fail(problem: string, options?: ErrorOptions): void {
    this.#host.fail(new Error(`the machine "${this.#definition.name}" ${problem}`, options));
  }
}

/** True if a result has exactly the fields of the state, with other values of the same types, as the result of a reducer has. */
function looksLikeNextState(result: unknown, state: object): boolean {
  if (!isPlainObject(result) || !isPlainObject(state)) return false;
  const fieldsOf = (value: object): string[] => Object.keys(value).sort();
  if (!isSameValue(fieldsOf(result), fieldsOf(state))) return false;
  const hasTypesOfState = Object.keys(state).every((key) => mayReplace(result[key], state[key]));
  return hasTypesOfState && !hasSameContent(result, state);
}

/** True unless the types differ, as those of a list and of its length do. Any field may be empty. */
function mayReplace(next: unknown, present: unknown): boolean {
  const isEmpty = (value: unknown): boolean => value === null || value === undefined;
  return isEmpty(next) || isEmpty(present) || typeof next === typeof present;
}

/** Decides which calls are checked. It counts work instead of time, so every run of a test checks the same calls. */
class CheckBudget {
  #words: number = stateChecking.initialWords;

  /** Counts a call, and returns true if it is to be checked. */
  admit(): boolean {
    this.#words += stateChecking.wordsPerCall;
    return this.#words > 0;
  }

  /** Pays for a check. @throws `UnsupportedValueError` if the state cannot be encoded. */
  charge(state: object): void {
    const hashing = hashState(state);
    let step = hashing.next();
    while (!step.done) step = hashing.next();
    if (step.value.words > stateChecking.smallWordsMax) this.#words -= step.value.words;
  }
}

/** Formats a command or a query, such as `cancel('1A')`. There is none if no command has been applied yet. */
function showCall(call: unknown): string {
  if (call === undefined) return "(none)";
  const { name, input } = call as NamedCall; // only built-in machines have other calls
  return `${name}(${input === undefined ? "" : show(input)})`;
}

/** Formats a value of the application for one line of an error message. */
export function show(value: unknown): string {
  const limits = { depth: 4, maxArrayLength: 10, maxStringLength: 200 };
  return inspect(value, { ...limits, compact: true, breakLength: Number.POSITIVE_INFINITY });
}
