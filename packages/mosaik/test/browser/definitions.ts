import {
  defineFunction,
  defineMachine,
  defineMap,
  defineStream,
  defineTopic,
  rawCodec,
} from "mosaik";
import { z } from "zod";

/** Numbers that the process counts up. */
export const Ticks = defineStream("ticks", { schema: z.object({ n: z.number() }) });
/** Texts from the page. */
export const Words = defineStream("words", { schema: z.object({ text: z.string() }) });

/** Texts under `question.*`, which the process repeats under `answer.*`. */
export const Talk = defineTopic("talk", { schema: z.string() });

/** Doubles a number, in the page or in a process. */
export const Double = defineFunction<number, number>("double");
/** Has a process call {@link Double} in the page that calls it. */
export const DoubleAtCaller = defineFunction<number, number>("double-at-caller");

/** Events that the process observed. */
export const Seen = defineStream("seen", {
  schema: z.object({ what: z.string() }),
});
/** Notes that pages and processes share. */
export const Notes = defineMap("notes", { schema: z.string() });
/** The word at which the leader of the group goes. */
export const resign = "the leader goes";

/** A sum that everybody may add to. */
export const Sum = defineMachine("sum", {
  commands: { add: z.number() },
  initial: () => ({ total: 0 }),
  apply: { add: (state, amount) => (state.total += amount) },
  query: { total: (state) => state.total },
});

/** Blocks of bytes that pages send to each other. */
export const Blocks = defineStream("blocks", { codec: rawCodec, schema: z.instanceof(Uint8Array) });
