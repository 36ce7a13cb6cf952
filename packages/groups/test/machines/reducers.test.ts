import { expectTypeOf, it } from "vitest";
import { z } from "zod";
import { type CommandOutput, defineMachine, Rejection } from "../../src/index.ts";

const initial = () => ({ total: 0, note: null as string | null });

it("the types refuse a handler that returns a copy of the state instead of changing it", () => {
  defineMachine("till", {
    initial,
    commands: { add: z.number() },
    // @ts-expect-error: the new total would be lost
    apply: { add: (state, amount) => ({ ...state, total: state.total + amount }) },
  });
  const Till = defineMachine("till", {
    initial,
    apply: {
      count: (state) => ++state.total,
      // @ts-expect-error: the note would be lost
      annotate(state, note: string) {
        if (note === "") return false;
        return { ...state, note };
      },
    },
  });
  expectTypeOf(Till.initial).toEqualTypeOf(initial);
  defineMachine("scores", {
    initial: (): Record<string, number> => ({}),
    // @ts-expect-error: the score would be lost
    apply: { set: (state, name: string) => ({ ...state, [name]: 1 }) },
  });
});

it("the types accept every result, even the state itself or an object with its fields", () => {
  const Till = defineMachine("till", {
    initial,
    apply: {
      add: (state, amount: number) => {
        state.total += amount;
        return state;
      },
      count: (state) => ({ total: ++state.total, note: state.note }),
      close: (state) => ({ ...state, isClosed: true }),
      preview: (state) => ({ next: { ...state, total: 0 } }),
      parse: (_, text: string) => JSON.parse(text),
      refuse: (): never => {
        throw new Rejection("closed");
      },
    },
  });
  expectTypeOf(Till.apply.add(initial(), 1)).toExtend<ReturnType<typeof initial>>();
  expectTypeOf<CommandOutput<typeof Till, "add">>().toEqualTypeOf<ReturnType<typeof initial>>();
  const Scores = defineMachine("scores", {
    initial: () => ({ ann: 1, bob: 2 }),
    apply: { all: (state) => Object.values(state) },
  });
  expectTypeOf(Scores.apply.all).returns.toEqualTypeOf<number[]>();
});
