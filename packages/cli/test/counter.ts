import { decodeUtf8, encodeUtf8 } from "@mosaik/primitives/internal";
import { defineMachine } from "mosaik";

/** The state machine of the test cluster: a sum. */
export const Counter = defineMachine("counter", {
  create: () => {
    let total = 0;
    return {
      apply: (command: { readonly add: number }) => {
        total += command.add;
        return total;
      },
      query: (_: "total") => total,
      snapshot: () => [encodeUtf8(String(total))],
      restore: (chunk) => {
        total = Number(decodeUtf8(chunk));
      },
    };
  },
});
