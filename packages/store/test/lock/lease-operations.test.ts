import { beforeEach, describe, expect, test } from "vitest";
import { holdersPerPeerMax, leaseBatchMax, leaseMsDefault } from "../../src/config.ts";
import { expireLeases } from "../../src/engine/lock/ending-operations.ts";
import {
  abandonLease,
  checkLease,
  grantLease,
  type LeaseRef,
  leasesCollection,
  releaseLease,
  renewLeases,
} from "../../src/engine/lock/lease-operations.ts";
import {
  claimKey,
  claimLock,
  electionsCollection,
  locksCollection,
  readClaim,
} from "../../src/engine/lock/operations.ts";
import { call, type EngineCall } from "../../src/engine/operation.ts";
import { ann, bob, outcomeOf, runOfAnn, ScriptedKeyspace } from "./scripted-keyspace.ts";

let space: ScriptedKeyspace;
beforeEach(() => {
  space = new ScriptedKeyspace();
});

const attempt = (only: EngineCall, peer = ann) => outcomeOf(() => space.run(only, peer));
const check = (lease: LeaseRef) => attempt(call(leasesCollection, checkLease, lease));
const held = (...leases: LeaseRef[]) => leases.map((lease) => space.has(lease));

describe("a lease", () => {
  test("cannot be granted, renewed, used or ended by another node", () => {
    const lease = space.grant();
    const calls: EngineCall[] = [
      call(leasesCollection, grantLease, { ...lease, id: `${lease.id}0` }),
      call(leasesCollection, renewLeases, { holder: runOfAnn() }),
      call(leasesCollection, checkLease, lease),
      call(leasesCollection, releaseLease, lease.id),
      call(leasesCollection, abandonLease, lease.id),
    ];
    for (const one of calls) expect(attempt(one, bob), one.operation.name).toBe("NOT_ALLOWED");
  });

  test("lets a write pass only for its own lock, and only until it ends", () => {
    const lease = space.grant();
    expect(check(lease)).toBe("ok");
    expect(check({ ...lease, key: "other" })).toBe("LEASE_LOST");
    expect(check({ ...lease, collection: electionsCollection })).toBe("LEASE_LOST");
    space.release(lease);
    expect(check(lease)).toBe("LEASE_LOST");
  });

  test("needs an unused id that matches its terms", () => {
    const lease = space.grant();
    const grant = (changes = {}) =>
      attempt(call(leasesCollection, grantLease, { ...lease, ...changes }));
    expect(grant({ id: `${lease.id}0`, leaseMs: 2_000 })).toBe("INVALID_VALUE");
    expect(grant({ id: `${lease.id}.` })).toBe("INVALID_VALUE");
    expect(grant()).toBe("ALREADY_EXISTS");
    space.revoke(lease, { force: true });
    expect(grant()).toBe("ALREADY_EXISTS");
  });

  test("can be neither used nor renewed after a restore", () => {
    const lease = space.grant();
    space.beginEpoch();
    expect(check(lease)).toBe("LEASE_LOST");
    expect(space.renew().lostBefore).toBe(space.machine.head.version);
    expect(outcomeOf(() => space.grant())).toBe("CONFLICT");
  });
});

describe("the expiry of leases", () => {
  test("comes for each lease after its own duration, and the next renewal names the lease", async () => {
    const short = space.grant();
    const middle = space.grant({ leaseMs: 2_000 });
    space.grant({ leaseMs: 3_000 });
    await space.pass(999);
    expect(held(short, middle)).toEqual([true, true]);
    await space.pass(1);
    expect(held(short, middle)).toEqual([false, true]);
    expect(space.timers.overdue(1)).toEqual([]);
    await space.pass(1_000);
    expect(space.renew().lost.map(([id]) => id)).toEqual([short.id, middle.id]);
  });

  test.each(["renew", "grant", "beginEpoch"] as const)(
    "starts over if %s overtakes the leader's decision",
    async (step) => {
      const lease = space.grant();
      await space.world.run(1_000);
      const decision = space.timers.overdue(1);
      expect(decision).toHaveLength(1);
      space[step]();
      space.expire(decision);
      await space.pass(999);
      expect(space.has(lease)).toBe(true);
      await space.pass(1);
      expect(space.has(lease)).toBe(false);
    },
  );

  test("cannot be ordered by a client", async () => {
    space.grant();
    await space.world.run(1_000);
    const orders = space.timers
      .overdue(1)
      .map((silence) => call(leasesCollection, expireLeases, silence));
    expect(orders.map((order) => attempt(order))).toEqual(["NOT_ALLOWED"]);
  });

  const suspectCrash = (): void => {
    for (const run of space.timers.nonExclusiveOf(ann)) space.timers.cutShort(run);
  };

  test.each([
    ["a crash", suspectCrash],
    ["a restore", () => space.beginEpoch()],
  ])("comes early after %s, but not for an exclusive lease", (_, happen) => {
    const leases = [space.grant({ isExclusive: false }), space.grant()];
    happen();
    space.expire();
    expect(held(...leases)).toEqual([false, true]);
    expect(space.timers.overdue(1)).toEqual([]);
  });

  test("spares a holder that renews after it was suspected of a crash", () => {
    const lease = space.grant({ isExclusive: false });
    const suspected = space.timers.nonExclusiveOf(ann);
    suspectCrash();
    space.renew();
    expect(suspected.map((run) => space.timers.isLatest(run))).toEqual([false]);
    space.expire();
    expect(space.has(lease)).toBe(true);
  });
});

describe("a revoked lease", () => {
  test("lasts its time, which neither a renewal nor a grant prolongs", async () => {
    const lease = space.grant();
    await space.pass(500);
    space.revoke(lease);
    expect(space.renew().isRenewed).toBe(false);
    expect(outcomeOf(() => space.grant())).toBe("CONFLICT");
    await space.pass(499);
    expect(space.has(lease)).toBe(true);
    await space.pass(1);
    expect(space.has(lease)).toBe(false);
  });

  test("stops blocking renewals when it is given back, however often it is revoked", () => {
    const lease = space.grant();
    space.revoke(lease);
    space.revoke(lease);
    space.release(lease);
    expect(space.revoke(lease)).toBe(false);
    expect(space.renew()).toMatchObject({ isRenewed: true, lost: [] });
  });

  test("does not pass for renewed because the answer has no room to name it", () => {
    for (let count = 0; count <= leaseBatchMax; count++)
      space.revoke(space.grant(), { force: true });
    expect(space.renew().isRenewed).toBe(false);
  });
});

describe("the first grant of a node's run", () => {
  test("ends the leases of an earlier run, which cannot renew them", () => {
    const leases = [space.grant(), space.grant({ isExclusive: false })];
    space.grant({}, runOfAnn(2), space.machine.head.version);
    expect(held(...leases)).toEqual([false, true]);
    expect(space.renew().lostBefore).toBe(space.machine.head.version);
    space.expire();
    expect(held(...leases)).toEqual([false, false]);
  });

  test("leaves a later run alone, if it arrives late", () => {
    const { version } = space.machine.head;
    const lease = space.grant({}, runOfAnn(2), version);
    space.grant({}, runOfAnn(1), version);
    expect(check(lease)).toBe("ok");
  });

  test("is refused if too many runs hold leases", { tags: "slow" }, () => {
    for (let run = 1; run <= holdersPerPeerMax; run++) space.grant({}, runOfAnn(run));
    expect(outcomeOf(() => space.grant({}, runOfAnn(0)))).toBe("OVERLOADED");
  });
});

describe("a lock", () => {
  const claim = ({ id }: LeaseRef, mayWait = true) =>
    call(locksCollection, claimLock, { name: "invoice", lease: id, mayWait, standing: "in-order" });

  function queueUp(): LeaseRef {
    const lease = space.grant({ leaseMs: 600_000 }, runOfAnn(2));
    space.run(claim(lease));
    return lease;
  }

  function tokenOf({ id }: LeaseRef): number | null | undefined {
    const entry = space.machine.view(locksCollection).get(claimKey("invoice", id));
    return entry && readClaim(entry).token;
  }

  test("is claimed once, with an exclusive lease for its name", () => {
    for (const lease of [
      space.grant({ isExclusive: false }),
      space.grant({ key: "other" }),
      queueUp(),
    ])
      expect(attempt(claim(lease))).toBe("NOT_ALLOWED");
  });

  test("keeps its holder and its token while waiters come and go, and passes on with a higher token", () => {
    const holder = queueUp();
    const token = tokenOf(holder);
    const [leaver, waiter] = [queueUp(), queueUp()];
    expect(attempt(claim(space.grant(), false))).toBe("TIMEOUT");
    space.release(leaver);
    expect([holder, leaver, waiter].map(tokenOf)).toEqual([token, undefined, null]);
    space.release(holder);
    expect(tokenOf(waiter)).toBeGreaterThan(Number(token));
  });

  test.each([
    [1_000, leaseMsDefault],
    [30_000, 30_000],
  ])(
    "that had a lease of %i ms is withheld for %i ms after a restore",
    async (leaseMs, graceMs) => {
      space.grant({ leaseMs });
      space.beginEpoch();
      const waiter = queueUp();
      await space.pass(graceMs - 1);
      expect(tokenOf(waiter)).toBeNull();
      await space.pass(1);
      expect(tokenOf(waiter)).toBeTypeOf("number");
    },
  );
});
