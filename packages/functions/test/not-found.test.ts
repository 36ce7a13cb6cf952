import { describe, expect, it, onTestFinished, vi } from "vitest";
import { handlerOffer } from "../src/caller/known-handlers.ts";
import { OpenLink } from "../src/caller/open-link.ts";
import { defineFunction } from "../src/index.ts";
import { type Cluster, inCluster } from "./cluster.ts";

const Work = defineFunction("work");

/** Starts a caller and a node that offers the function without serving it. `attempts` counts the calls that are sent. */
async function start(cluster: Cluster) {
  const [caller, server] = [await cluster.node(), await cluster.node()];
  const offer = server.discovery.offer(handlerOffer, Work.id);
  await cluster.sleep(1_000);
  const spy = vi.spyOn(OpenLink.prototype, "start");
  onTestFinished(() => spy.mockRestore());
  return { caller, server, offer, attempts: () => spy.mock.calls.length };
}

describe("a call that gets `not-found` from a node that offers its function", () => {
  it("asks again after a second", () =>
    inCluster(async (cluster) => {
      const { caller, server } = await start(cluster);
      const answer = caller.functions.call(Work);
      await cluster.sleep(500);
      let runs = 0;
      server.functions.serve(Work, () => void runs++);
      await cluster.within(600, answer);
      expect(runs).toBe(1);
    }));

  it("asks once a second, and not so late that its outcome would be unknown", () =>
    inCluster(
      async (cluster) => {
        const { caller, server, attempts } = await start(cluster);
        await caller.functions.call(Work, undefined, { timeoutMs: 500 }).catch(() => {}); // This opens the link.
        // Each round takes 1,020 ms, so a sixth attempt would be on its way at the deadline.
        await expect(
          caller.functions.call(Work, undefined, { timeoutMs: 5_110 }),
        ).rejects.toMatchObject({
          code: "UNAVAILABLE",
          data: { refusals: { [server.peer]: "not-found" } },
        });
        expect(attempts()).toBe(1 + 5);
      },
      { latencyMs: [10, 10] },
    ));

  it("stops asking when the offer is withdrawn", () =>
    inCluster(async (cluster) => {
      const { caller, offer, attempts } = await start(cluster);
      const answer = caller.functions.call(Work);
      await cluster.sleep(1_500);
      offer[Symbol.dispose]();
      await expect(answer).rejects.toMatchObject({ code: "UNAVAILABLE" });
      expect(attempts()).toBe(2);
    }));
});
