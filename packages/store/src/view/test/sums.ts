import { defineStream } from "@mosaik/streams";
import { z } from "zod";
import { defineView } from "../../history/index.ts";

/** A stream of numbers. */
export const Count = defineStream("saved count", { schema: z.number() });

/** A view with the sums of numbers in a thousand entries, and the items that were folded. */
export function sums(version = 1) {
  const folded: number[] = [];
  const view = defineView("saved sums", {
    version,
    from: Count,
    key: (n) => `${n % 1_000}`.padEnd(200, "."),
    initial: () => 0,
    reduce: (sum, n) => {
      folded.push(n);
      return sum + n;
    },
  });
  return { view, folded };
}
