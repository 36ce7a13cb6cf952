import { MosaikError } from "@mosaik/primitives";
import { describe, expect, it, vi } from "vitest";
import { call, countEntries } from "../../../src/internal.ts";
import { WorkerLease } from "../../../src/jobs/worker/worker-lease.ts";
import { type Cluster, inCluster } from "../../cluster.ts";

const queue = { name: "jobs", kind: "queue", codec: "raw", space: "default" };

/** Lets a worker ask for a lease of two seconds in place of its `old` lease. The test decides how that is answered. */
async function beginExchange(cluster: Cluster) {
  const { data } = await cluster.dataNode({ founders: "this-node" });
  await data.list();
  const { leases } = data.client.at(queue);
  const grant = (leaseMs: number) =>
    leases.grant({ collection: queue, key: "", leaseMs, isExclusive: false }, () =>
      call(queue, countEntries, null),
    );
  const [{ lease: old }, granted] = [await grant(1_000), await grant(2_000)];
  const { promise, resolve, reject } = Promise.withResolvers<typeof granted>();
  const asked = vi.spyOn(leases, "grant").mockReturnValueOnce(promise);
  const worker = new WorkerLease(data.client, queue, old, 1_000);
  const exchanging = worker.extend(1, 2_000);
  await cluster.until(() => asked.mock.calls.length === 1);
  const answer = (error?: MosaikError): Promise<void> => {
    if (error === undefined) resolve(granted);
    else reject(error);
    return exchanging;
  };
  return { worker, old, next: granted.lease, asked, answer };
}

describe("a worker that exchanges its lease", () => {
  it("releases the old lease, and depends only on the new lease", () =>
    inCluster(async (cluster) => {
      const { worker, old, next, answer } = await beginExchange(cluster);
      await answer();
      expect([old.isHeld, worker.signal.aborted]).toEqual([false, false]);
      next.lose("the test says so");
      expect(worker.signal.aborted).toBe(true);
    }));

  it("stops before the new lease could have run out, and gives that lease up when it arrives", () =>
    inCluster(async (cluster) => {
      const { worker, next, answer } = await beginExchange(cluster);
      await cluster.sleep(1_900);
      expect(worker.signal.aborted).toBe(true);
      await answer();
      expect(next.signal.reason).toMatchObject({ code: "LEASE_LOST" });
    }));

  it("releases the new lease too if it closes meanwhile", { tags: "slow" }, () =>
    inCluster(async (cluster) => {
      const { worker, next, answer } = await beginExchange(cluster);
      await Promise.all([worker.release(), answer()]);
      expect(next.signal.reason).toMatchObject({ code: "CLOSED" });
    }),
  );

  it.each([
    ["UNKNOWN_OUTCOME", false],
    ["LEASE_LOST", false],
    ["OVERLOADED", true],
  ] as const)(
    "goes on after %s only if the old lease certainly still has its runs",
    { tags: "slow" },
    (code, isHeld) =>
      inCluster(async (cluster) => {
        const { worker, answer } = await beginExchange(cluster);
        await answer(new MosaikError(code, "no"));
        await cluster.sleep(2_000);
        expect(worker.isHeld).toBe(isHeld);
      }),
  );

  it("asks for the longest lease that its ticket allows after a refusal", () =>
    inCluster(async (cluster) => {
      const { asked, answer } = await beginExchange(cluster);
      await answer(new MosaikError("NOT_ALLOWED", "too long", { data: { maxLeaseMs: 1_500 } }));
      expect(asked.mock.calls.map(([{ leaseMs }]) => leaseMs)).toEqual([2_000, 1_500]);
    }));
});
