import { MosaikError } from "@mosaik/primitives";
import { beforeEach, describe, expect, test } from "vitest";
import { type Lease, Leases } from "../../src/client/leases.ts";
import { countEntries } from "../../src/engine/common-operations.ts";
import { holderOf, leasesCollection } from "../../src/engine/lock/lease-operations.ts";
import { call, type EngineCall } from "../../src/engine/operation.ts";
import type { Written } from "../../src/engine/requests.ts";
import { ann, lockTerms, ScriptedKeyspace } from "./scripted-keyspace.ts";

/** What happens to a write on its way. `apply` hands it to the key space. */
type Route = (apply: () => Written) => Promise<Written>;

const prompt: Route = async (apply) => apply();
const cutOff: Route = () => Promise.reject(new MosaikError("UNAVAILABLE", "cut off"));
const answeredAfter =
  (ms: number): Route =>
  async (apply) => {
    const written = apply();
    await space.world.sleep(ms);
    return written;
  };

const countLeases = call(leasesCollection, countEntries, null);

/** The leases of a client. Each write takes the next of the listed routes, and the last route stays. */
function createHolder({ writes = [prompt], renewals = [prompt] } = {}) {
  const send = (routes: Route[], calls: readonly EngineCall[]): Promise<Written> => {
    const [route = prompt] = routes;
    if (routes.length > 1) routes.shift();
    return route(() => space.write(calls));
  };
  const clock = space.world.clock();
  const leases = new Leases(
    { peer: ann, clock, random: space.world.random("holder") },
    {
      firstVersion: async () => 0,
      write: (calls) => send(writes, calls),
      writeRenewal: (renewal) => send(renewals, [renewal]),
      explain: () => new MosaikError("UNAVAILABLE", "cut off"),
      wake: () => {},
    },
  );
  const ask = async (leaseMs = 1_000) =>
    (
      await leases.grant(
        { ...lockTerms, collection: { ...lockTerms.collection, space: "default" }, leaseMs },
        () => countLeases,
      )
    ).lease;
  return { clock, leases, ask, grant: (leaseMs?: number) => space.world.settle(ask(leaseMs)) };
}

/** Waits until a holder is told of the loss of its lease, and returns the time since the start of the test. */
async function lostAtMs({ signal }: Lease): Promise<number> {
  await space.world.runUntil(() => signal.aborted, { withinMs: 5_000 });
  expect(signal.reason).toMatchObject({ code: "LEASE_LOST" });
  return space.world.elapsedMs;
}

let space: ScriptedKeyspace;
beforeEach(() => {
  space = new ScriptedKeyspace();
});

// Such a lease is renewed every 125 ms.
describe("a holder relies on a lease of one second for 950 ms", () => {
  test.each([0, 400, 940])("from when it asked, if the answer takes %i ms", async (ms) => {
    const { grant } = createHolder({ writes: [answeredAfter(ms)], renewals: [cutOff] });
    expect(await lostAtMs(await grant())).toBe(950);
  });

  test("from when it sent a renewal, not from the answer", async () => {
    const { grant } = createHolder({ renewals: [answeredAfter(400), cutOff] });
    expect(await lostAtMs(await grant())).toBe(125 + 950);
  });

  test("from its latest renewal, if the answers arrive out of order", async () => {
    const { grant } = createHolder({ renewals: [answeredAfter(400), prompt, cutOff] });
    expect(await lostAtMs(await grant())).toBe(250 + 950);
  });

  test("without counting a renewal that was refused", async () => {
    const { grant } = createHolder({ renewals: [prompt, cutOff] });
    const lease = await grant();
    space.revoke(await grant());
    expect(await lostAtMs(lease)).toBe(950);
  });

  test("although an earlier grant still waits for its answer", async () => {
    const { ask, grant } = createHolder({
      writes: [answeredAfter(3_000), prompt],
      renewals: [cutOff],
    });
    void ask();
    expect(await lostAtMs(await grant())).toBe(950);
  });

  test("although a pause keeps its timers from firing", async () => {
    const { clock, grant } = createHolder();
    const lease = await grant();
    clock.pause();
    await space.world.run(949);
    expect(lease.isHeld).toBe(true);
    await space.world.run(1);
    expect(lease.isHeld).toBe(false);
  });
});

describe("a holder", () => {
  test("renews at the pace of its shortest lease", async () => {
    const { grant } = createHolder();
    const short = await grant();
    await grant(60_000);
    await space.pass(2_000);
    expect([short.isHeld, space.has(short)]).toEqual([true, true]);
  });

  test("keeps a lease whose grant has waited through an outage, if a renewal has overtaken it", async () => {
    const delayed: Route = (apply) => space.world.sleep(2_000).then(apply);
    const outage: Route = (apply) => (space.world.elapsedMs < 1_500 ? cutOff : prompt)(apply);
    const { grant } = createHolder({ writes: [delayed], renewals: [outage] });
    expect((await grant()).isHeld).toBe(true);
  });

  test("gives a revoked lease back with a second renewal, which saves its other leases", async () => {
    const { grant } = createHolder({ writes: [prompt, prompt, cutOff] });
    const [revoked, other] = [await grant(), await grant()];
    space.revoke(revoked);
    expect(await lostAtMs(revoked)).toBe(125);
    await space.pass(2_000);
    expect([space.has(revoked), other.isHeld]).toEqual([false, true]);
  });

  test("is granted a lease although it has not heard of a revocation yet", async () => {
    const { grant } = createHolder();
    space.revoke(await grant());
    expect((await grant()).isHeld).toBe(true);
  });

  test.each([false, true])(
    "learns from a renewal that its record had expired (new record: %s)",
    async (hasNewRecord) => {
      const { grant } = createHolder();
      const lease = await grant();
      const { epoch, version: renewedAt } = space.machine.head;
      space.expire([
        { holder: holderOf(lease.id), renewedAt, epoch, silentMs: 1_000, isCutShort: false },
      ]);
      if (hasNewRecord) await grant();
      expect(await lostAtMs(lease)).toBe(125);
    },
  );

  test("loses its leases in a new epoch, and gets new leases at the first try", async () => {
    const { leases, grant } = createHolder({ writes: [prompt, prompt, prompt, cutOff] });
    const lease = await grant();
    space.beginEpoch();
    leases.epochChanged();
    expect(lease.signal.aborted).toBe(true);
    expect((await grant()).isHeld).toBe(true);
  });

  test("gives back a lease whose grant had an unknown outcome", async () => {
    const unanswered: Route = async (apply) => {
      apply();
      throw new MosaikError("UNKNOWN_OUTCOME", "the answer was lost");
    };
    const { grant } = createHolder({ writes: [unanswered, prompt] });
    await expect(grant()).rejects.toThrow("the answer was lost");
    expect(space.run(countLeases)).toBe(0);
  });

  test("has nothing to renew after a grant has failed", async () => {
    const { leases, grant } = createHolder({ writes: [cutOff] });
    await expect(grant()).rejects.toThrow("cut off");
    expect(leases.isBusy).toBe(false);
  });

  test("proves that it is alive without waiting for its next renewal", async () => {
    const { leases, grant } = createHolder({ renewals: [prompt, cutOff] });
    const lease = await grant();
    await space.world.run(10);
    leases.proveAlive();
    expect(await lostAtMs(lease)).toBe(10 + 950);
  });
});
