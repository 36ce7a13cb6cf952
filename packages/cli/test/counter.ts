import { decodeUtf8, encodeUtf8 } from "@mosaik/primitives/internal";
import { defineCustomMachine } from "mosaik";

class Tally {
  total = 0;

  snapshot(): Uint8Array[] {
    return [encodeUtf8(String(this.total))];
  }

  restore(chunk: Uint8Array): void {
    this.total = Number(decodeUtf8(chunk));
  }
}

/** The state machine of the test cluster: a sum. */
export const Counter = defineCustomMachine("counter", {
  create: () => new Tally(),
  apply: { add: (tally, amount: number) => (tally.total += amount) },
  query: {
    total: (tally) => tally.total,
    dayAfter: (_, day: Date) => new Date(day.getTime() + 86_400_000),
  },
});
