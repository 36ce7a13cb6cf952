import type { PersistentMachine, PersistentState } from "./persistent-machine.ts";
import type { ApplyContext, CustomState, MachineRules, StateMachine } from "./state-machine.ts";

/** A machine whose state writes its own snapshots. */
export class CustomMachine<State extends CustomState, Call>
  implements StateMachine<Call, unknown, Call, unknown>
{
  protected readonly state: State;
  readonly #rules: MachineRules<Call>;

  constructor(rules: MachineRules<Call>, state: State) {
    this.#rules = rules;
    this.state = state;
  }

  apply(command: Call, context: ApplyContext): unknown {
    return this.#rules.apply(this.state, command, context);
  }

  query(query: Call): unknown {
    return this.#rules.query(this.state, query);
  }

  snapshot(): Iterable<Uint8Array> {
    return this.state.snapshot();
  }

  restore(chunk: Uint8Array): void {
    this.state.restore(chunk);
  }

  begins(startsOver: boolean): void {
    this.state.begins?.(startsOver);
  }

  settled(): void {
    this.state.settled?.();
  }

  fingerprint(): Uint8Array {
    return this.state.fingerprint?.() ?? new Uint8Array();
  }
}

/** A machine whose state keeps itself in files. */
export class PersistentCustomMachine<Call>
  extends CustomMachine<PersistentState, Call>
  implements PersistentMachine<Call, unknown, Call, unknown>
{
  get record(): Uint8Array | undefined {
    return this.state.record;
  }

  get unsavedBytes(): number {
    return this.state.unsavedBytes;
  }

  get stateBytes(): number {
    return this.state.stateBytes;
  }

  checkpoint(record: Uint8Array): Promise<void> {
    return this.state.checkpoint(record);
  }

  override snapshot(): Iterable<Uint8Array> & Disposable {
    return this.state.snapshot();
  }

  verify(): Iterable<unknown> | AsyncIterable<unknown> {
    return this.state.verify();
  }

  close(): Promise<void> {
    return this.state.close();
  }
}
