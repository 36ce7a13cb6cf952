import { checkType } from "@mosaik/primitives/internal";
import { copyPlain } from "./plain-state/copy.ts";
import { StateDecoder } from "./plain-state/decode.ts";
import { encodeState } from "./plain-state/encode.ts";
import type { ApplyContext, StateMachine } from "./state-machine.ts";

/** The functions of a machine whose state is plain data. They must be **deterministic**, as in a {@link StateMachine}. */
export interface PlainMachineRules<State extends object, Command, Result, Query, Answer> {
  /**
   * Returns the state before the first command. The state may consist of primitives other than symbols, plain objects,
   * arrays, `Map`, `Set`, `Date` and `Uint8Array`. A restored state has the same orders of iteration, and an object that
   * is reachable twice stays one object.
   */
  readonly initial: () => State;
  /**
   * Changes the state in place, synchronously, and returns the result of the command, of which the caller gets a copy.
   * To refuse a command, throw {@link Rejection} before you change anything.
   */
  readonly apply: (state: State, command: Command, context: ApplyContext) => Result;
  /** Answers a query without changing the state. The caller gets a copy, so it may return a part of the state. */
  readonly query: (state: State, query: Query) => Answer;
}

/** A machine whose state is plain data, so that the library can write its snapshots. */
export class PlainMachine<State extends object, Command, Result, Query, Answer>
  implements StateMachine<Command, Result, Query, Answer>
{
  readonly #rules: PlainMachineRules<State, Command, Result, Query, Answer>;
  #state: State;
  #decoder: StateDecoder | undefined;

  /** @throws `TypeError` if the state is not plain data. */
  constructor(rules: PlainMachineRules<State, Command, Result, Query, Answer>, state: State) {
    const isObject = typeof state === "object" && state !== null;
    const expected = "an object, such as { total: 0 }, because `apply` changes it in place";
    checkType("the state that `initial` or `migrate` returns", expected, state, isObject);
    this.#rules = rules;
    // The state may contain a constant, which other machines in this process must not see changing.
    this.#state = copyPlain(state, "state");
  }

  get state(): State {
    return this.#state;
  }

  apply(command: Command, context: ApplyContext): Result {
    return this.#rules.apply(this.#state, command, context);
  }

  query(query: Query): Answer {
    return this.#rules.query(this.#state, query);
  }

  /** The chunks are encoded as they are read, so the caller must read them all before the next command. */
  snapshot(): Iterable<Uint8Array> {
    return encodeState(this.#state);
  }

  restore(chunk: Uint8Array): void {
    this.#decoder ??= new StateDecoder();
    this.#decoder.take(chunk);
    const { state } = this.#decoder;
    if (state === undefined) return;
    this.#state = state as State; // a machine of the same version has encoded it
    this.#decoder = undefined;
  }
}
