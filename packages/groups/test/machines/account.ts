import { encodeUtf8 } from "@mosaik/primitives/internal";
import {
  type ApplyContext,
  defineCustomMachine,
  defineMachine,
  type MachineDefinition,
  Rejection,
} from "../../src/index.ts";
import type { StateMachine } from "../../src/internal.ts";
import { openModel } from "../model-machine.ts";

/** The ways to define a machine, by the option that marks each. */
export const forms = ["initial", "create", "open"] as const;

interface Release {
  readonly form?: (typeof forms)[number];
  /** What each withdrawal costs. Releases with different fees give different results. */
  readonly fee?: number;
  /** The text with which it rejects an overdraft. */
  readonly refusal?: string;
  /** Called before each withdrawal is applied. */
  readonly onWithdraw?: () => void;
}

type State = StateMachine<number, number, "all", number>;
type Account = MachineDefinition<
  object,
  { withdraw(state: never, amount: number, context: ApplyContext): number },
  { all(state: never): number },
  undefined
>;

/** A release of an account that starts with 100. A command withdraws an amount, and returns the balance. */
export function account(release: Release = {}): Account {
  const { form = "initial", fee = 0, refusal = "overdrawn" } = release;
  const initial = () => ({ balance: 100 });
  const withdraw = (state: { balance: number }, amount: number): number => {
    release.onWithdraw?.();
    if (amount > state.balance) throw new Rejection(refusal);
    state.balance -= amount + fee;
    return state.balance;
  };
  if (form === "initial")
    return defineMachine("account", {
      initial,
      apply: { withdraw },
      query: { all: (state) => state.balance },
    });
  const create = (): State => {
    const state = initial();
    return {
      apply: (amount: number) => withdraw(state, amount),
      query: (_: "all") => state.balance,
      snapshot: () => [encodeUtf8(String(state.balance))],
      restore: (chunk: Uint8Array) => {
        state.balance = Number(new TextDecoder().decode(chunk));
      },
    };
  };
  const rules = {
    apply: {
      withdraw: (state: State, amount: number, context: ApplyContext) =>
        state.apply(amount, context),
    },
    query: { all: (state: State) => state.query("all") },
  };
  if (form === "create") return defineCustomMachine("account", { ...rules, create });
  return defineCustomMachine("account", {
    ...rules,
    create,
    open: (files) => openModel(files, create()),
  });
}
