import { checkType } from "@mosaik/primitives/internal";
import { copyPlain } from "./plain-state/copy.ts";
import { StateDecoder } from "./plain-state/decode.ts";
import { encodeState } from "./plain-state/encode.ts";
import type { ApplyContext, MachineRules, StateMachine } from "./state-machine.ts";

/** A machine whose state is plain data, so that the library can write its snapshots. */
export class PlainMachine<Call> implements StateMachine<Call, unknown, Call, unknown> {
  readonly #rules: MachineRules<Call>;
  #state: object;
  #decoder: StateDecoder | undefined;

  /** @throws `TypeError` if the state is not plain data. */
  constructor(rules: MachineRules<Call>, state: object) {
    const isObject = typeof state === "object" && state !== null;
    const expected = "an object, such as { total: 0 }, because `apply` changes it in place";
    checkType("the state that `initial` or `migrate` returns", expected, state, isObject);
    this.#rules = rules;
    // The state may contain a constant, which other machines in this process must not see changing.
    this.#state = copyPlain(state, "state");
  }

  get state(): object {
    return this.#state;
  }

  apply(command: Call, context: ApplyContext): unknown {
    return this.#rules.apply(this.#state, command, context);
  }

  query(query: Call): unknown {
    return this.#rules.query(this.#state, query);
  }

  /** The chunks show the state as it is when the first of them is read. */
  snapshot(): Iterable<Uint8Array> {
    return encodeState(this.#state);
  }

  restore(chunk: Uint8Array): void {
    this.#decoder ??= new StateDecoder();
    this.#decoder.take(chunk);
    const { state } = this.#decoder;
    if (state === undefined) return;
    this.#state = state;
    this.#decoder = undefined;
  }
}
