import { expect, it } from "vitest";
import { withQueue } from "../setup.ts";
import { refuse } from "./handlers.ts";

/** The ways in which a sleep can enter a race. */
const entries = {
  itself: (wait) => wait,
  "then()": (wait) => wait.then((outcome) => outcome),
  "catch() and finally()": (wait) => wait.catch(() => wait).finally(() => {}),
  "an async function": async (wait) => await wait,
} satisfies Record<string, <Value>(wait: Promise<Value>) => Promise<Value>>;
type Entry = keyof typeof entries;

it.each(Object.keys(entries) as Entry[])(
  "a replay that is busy between its races takes the same path, if a reused sleep enters them through %s",
  { tags: "slow" },
  (entry) =>
    withQueue({}, async (queue, cluster) => {
      const rounds: number[] = [];
      queue.work(
        async (_, run) => {
          const limit = entries[entry](run.sleep("limit", 5_000));
          let round = 0;
          const work = () => cluster.sleep(1_000).then(() => "worked");
          for (; await Promise.race([limit, run.step(`${round}`, work)]); round++)
            await cluster.sleep(100); // any call that is not a step
          rounds.push(round);
          await run.step("book", () => {}, { compensate: () => {} });
          await run.sleep("replay", 100_000);
          refuse();
        },
        { steps: ["*"] },
      );
      await expect(queue.waitFor(await queue.add(1))).rejects.toThrow("refused");
      expect(rounds).toEqual([4, 4, 4]);
    }),
);

it("a handler goes on while its only wait has lost a race at once", () =>
  withQueue({}, async (queue, cluster) => {
    queue.work(
      async (_, run) => {
        const done = run.step("quick", () => "done");
        await done;
        const winner = await Promise.race([done, run.sleep("limit", 86_400_000)]);
        await cluster.sleep(500);
        return winner;
      },
      { steps: ["quick", "limit"] },
    );
    expect(await cluster.within(2_000, queue.waitFor(await queue.add(1)))).toBe("done");
  }));
