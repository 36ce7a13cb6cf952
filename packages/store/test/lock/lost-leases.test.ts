// What the users of a lease do when it has ended, but its signal has not told them yet.
import { expect, test, vi } from "vitest";
import type { Call } from "../../src/engine/operation.ts";
import { advanceSchedule } from "../../src/jobs/schedule/operations.ts";
import { endLeases } from "../../src/server/tools/locks.ts";
import { type Client, inCluster } from "../cluster.ts";
import { numbers, recordingLogger, withQueue } from "../jobs/setup.ts";

const leaseMs = 1_000;

/** Lets the time of a lease pass for a node without running its timers, as when its event loop is blocked. */
function block({ clock }: Client): void {
  const monotonic = clock.monotonic.bind(clock);
  clock.monotonic = () => monotonic() + leaseMs;
}

test.each(["returns", "throws"])(
  "a leader that %s after its lease has run out starts again, and logs only what it has thrown",
  (how) =>
    inCluster(async (cluster) => {
      await cluster.dataNode({ founders: "this-node" });
      const { log, lines } = recordingLogger();
      const node = await cluster.client({ log });
      let terms = 0;
      const lead = (): void => {
        if (++terms > 1) return;
        block(node);
        if (how === "throws") throw new Error("too late");
      };
      void node.lead("importer", lead, { leaseMs });
      await cluster.until(() => terms === 2);
      expect(lines.filter(([message]) => message.includes("failed"))).toEqual(
        how === "throws"
          ? [[expect.stringContaining("while it was stopping"), expect.anything()]]
          : [],
      );
    }),
);

function recordsStart({ operation, input }: Call): boolean {
  return operation === advanceSchedule && Object(input).progress.attempts > 0;
}

test.each(["before", "after"])(
  "a scheduled run does not start under a lease that ends just %s the start is recorded",
  (when) =>
    inCluster(async (cluster) => {
      const server = await cluster.dataNode({ founders: "this-node" });
      const node = await cluster.client();
      const { client } = node.data;
      const write = client.write.bind(client);
      let starts = 0;
      vi.spyOn(client, "write").mockImplementation(async (calls, options) => {
        const isFirst = calls.some(recordsStart) && ++starts === 1;
        if (isFirst && when === "before")
          await endLeases(server.data, { kind: "schedule", name: "report", force: true });
        const written = await write(calls, options);
        if (isFirst && when === "after") block(node);
        return written;
      });
      const firstRun = Promise.withResolvers<number>();
      // Under a long lease, no renewal tells the node that the operator has ended it.
      const options = { leaseMs: when === "before" ? 60_000 : leaseMs };
      void node.schedule("report", "* * * * * *", () => firstRun.resolve(starts), options);
      expect(await firstRun.promise).toBe(2);
    }),
);

test("a scheduled run that throws after its lease has run out is repeated", { tags: "slow" }, () =>
  inCluster(async (cluster) => {
    await cluster.dataNode({ founders: "this-node" });
    const node = await cluster.client();
    const at = new Date(node.clock.now() + 4_000);
    const attempts: number[] = [];
    const run = ({ attempt }: { readonly attempt: number }): void => {
      if (attempts.push(attempt) > 1) return;
      block(node);
      throw new Error("too late");
    };
    void node.schedule("report", `${at.getUTCSeconds()} * * * * *`, run, { leaseMs });
    await cluster.sleep(6_000);
    expect(attempts).toEqual([1, 2]);
  }),
);

test(
  "a worker starts no further job under a lease that a blocking handler has used up",
  { tags: "slow" },
  () =>
    withQueue({}, async (queue, cluster) => {
      await queue.addMany([{ value: 1 }, { value: 2, id: "second" }]);
      const node = await cluster.client();
      (await node.open(numbers())).work(
        (value, { attempt }) => {
          if (value === 1 && attempt === 1) block(node);
          return attempt;
        },
        { concurrency: 2, leaseMs },
      );
      expect(await queue.waitFor("second")).toBe(2);
    }),
);
