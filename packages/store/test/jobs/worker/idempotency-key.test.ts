import { expect, test } from "vitest";
import { withQueue } from "../setup.ts";

test.each(["a plain job", "a workflow"])(
  "the key of %s survives attempts and a retry, and changes with a restart, a replacement and a reused id",
  (kind) =>
    withQueue({ retry: { attempts: 2, backoffMs: 0 } }, async (queue) => {
      const keys = new Set<string>();
      queue.work(
        async (_, { sleep, ...copy }) => {
          keys.add(copy.idempotencyKey);
          if (kind === "a workflow") await sleep("pause", 100);
          throw new Error("declined");
        },
        { steps: ["pause"] },
      );
      const counts: number[] = [];
      for (const begin of [
        () => queue.add(1, { id: "a" }),
        () => queue.retry("a"),
        () => queue.restart("a"),
        () => queue.retry("a"),
        () => queue.add(1, { id: "a", replace: true }),
        () => queue.remove("a").then(() => queue.add(1, { id: "a" })),
      ]) {
        await begin();
        await expect(queue.waitFor("a")).rejects.toThrow("declined");
        counts.push(keys.size);
      }
      expect(counts).toEqual([1, 1, 2, 2, 3, 4]);
    }),
);
