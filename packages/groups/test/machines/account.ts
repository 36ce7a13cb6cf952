import { encodeUtf8 } from "@mosaik/primitives/internal";
import { defineMachine, type MachineDefinition, Rejection } from "../../src/index.ts";
import { openModel } from "../model-machine.ts";

/** The ways to define a machine, by the option that marks each. */
export const forms = ["initial", "create", "open"] as const;

interface Release {
  readonly form?: (typeof forms)[number];
  /** What each withdrawal costs. Releases with different fees give different results. */
  readonly fee?: number;
  /** The text with which it rejects an overdraft. */
  readonly refusal?: string;
}

/** A release of an account that starts with 100. A command withdraws an amount, and returns the balance. */
export function account(release: Release = {}): MachineDefinition<number, number, "all", number> {
  const { form = "initial", fee = 0, refusal = "overdrawn" } = release;
  const initial = () => ({ balance: 100 });
  const apply = (state: { balance: number }, amount: number): number => {
    if (amount > state.balance) throw new Rejection(refusal);
    state.balance -= amount + fee;
    return state.balance;
  };
  if (form === "initial")
    return defineMachine("account", { initial, apply, query: (state, _: "all") => state.balance });
  const create = () => {
    const state = initial();
    return {
      apply: (amount: number) => apply(state, amount),
      query: (_: "all") => state.balance,
      snapshot: () => [encodeUtf8(String(state.balance))],
      restore: (chunk: Uint8Array) => {
        state.balance = Number(new TextDecoder().decode(chunk));
      },
    };
  };
  if (form === "create") return defineMachine("account", { create });
  return defineMachine("account", { create, open: (files) => openModel(files, create()) });
}
