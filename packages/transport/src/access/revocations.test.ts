import { networkId } from "@mosaik/primitives";
import { ed25519 } from "@mosaik/primitives/system";
import fc from "fast-check";
import { expect, inject, it } from "vitest";
import { revocationsMax } from "../config.ts";
import {
  decodeRevocation,
  type Revocation,
  Revocations,
  signRevocation,
  ticketId,
} from "./revocations.ts";

const network = networkId("test");
const identity = (seed: number) => ed25519.identity(new Uint8Array(32).fill(seed));
const [authority, member] = [identity(1), identity(2)];
const create = () => new Revocations({ network, authorities: [authority.peer], ed25519 });

function signed(change: Partial<Revocation> = {}, by = authority): Uint8Array {
  const base = { network, kind: "peer", id: member.peer, at: 10, until: 1_000, isLifted: false };
  const text = signRevocation({ ...base, ...change } as Revocation, by); // the base has all fields
  return decodeRevocation(text) ?? new Uint8Array(0);
}

it("shuts a peer out until it is over or lifted", () => {
  const revocations = create();
  expect(revocations.add(signed(), 20)).toBe("added");
  expect(revocations.add(signed(), 20)).toBe("known");
  expect([999, 1_000].map((now) => revocations.isBanned(member.peer, now))).toEqual([true, false]);
  expect(revocations.isBanned(authority.peer, 20)).toBe(false);
  revocations.add(signed({ at: 30, isLifted: true }), 40);
  expect(revocations.isBanned(member.peer, 40)).toBe(false);
  expect(revocations.all).toHaveLength(1);
});

it.each([
  ["by another key", signed({}, member)],
  ["for another network", signed({ network: networkId("other") })],
  ["that was altered", Uint8Array.from(signed(), (byte, at) => (at === 120 ? byte ^ 1 : byte))],
])("refuses one %s", (_, bytes) => {
  expect(create().add(bytes, 20)).toBe("refused");
});

it("keeps none that has ended", () => {
  expect(create().add(signed({ until: 20 }), 20)).toBe("ended");
});

it("verifies no signature of a key that is not an authority", () => {
  let verified = 0;
  const counting = { ...ed25519, verify: () => ++verified > 0 };
  const revocations = new Revocations({
    network,
    authorities: [authority.peer],
    ed25519: counting,
  });
  expect([signed({}, member), signed()].map((each) => revocations.add(each, 20))).toEqual([
    "refused",
    "added",
  ]);
  expect(verified).toBe(1);
});

it("the order in which revocations arrive does not matter", () => {
  const one = fc.record({
    at: fc.nat(5),
    until: fc.integer({ min: 100, max: 105 }),
    isLifted: fc.boolean(),
  });
  fc.assert(
    fc.property(fc.array(one, { maxLength: 6 }), (changes) => {
      const all = changes.map((change) => signed(change));
      const [forwards, backwards] = [create(), create()];
      for (const each of all) forwards.add(each, 20);
      for (const each of all.toReversed()) backwards.add(each, 20);
      expect(forwards.all).toEqual(backwards.all);
    }),
    { numRuns: 50 },
  );
});

it("forgets none to make room, and keeps places for bans however many tickets are revoked", {
  tags: "slow",
}, () => {
  const revocations = create();
  const revokeTicket = (at: number, change: Partial<Revocation> = {}, nowMs = 20) =>
    revocations.add(signed({ kind: "ticket", id: ticketId(`${at}`), ...change }), nowMs);
  for (let at = 0; at < revocationsMax; at++) revokeTicket(at);
  expect(revokeTicket(revocationsMax, { until: 2_000 })).toBe("no-room");
  expect(revocations.withoutRevoked(["0", `${revocationsMax}`], 20)).toEqual([`${revocationsMax}`]);
  expect(revocations.add(signed(), 20)).toBe("added");
  // A revocation that is lifted for a short time frees its place after that.
  expect(revokeTicket(0, { at: 15, until: 30, isLifted: true })).toBe("added");
  expect(revokeTicket(revocationsMax, {}, 30)).toBe("added");
});

it("a revoked ticket counts again when its revocation has ended", () => {
  const revocations = create();
  const tickets = ["a", "b"];
  revocations.add(signed({ kind: "ticket", id: ticketId("a") }), 20);
  expect(revocations.withoutRevoked(tickets, 999)).toEqual(["b"]);
  expect(revocations.withoutRevoked(tickets, 1_000)).toBe(tickets);
});

it("the id of a ticket does not depend on how its signature is written", () => {
  expect(ticketId("head.body.c2ln")).toBe(ticketId("head.body.c2lm"));
  expect(ticketId("head.body.c2ln")).not.toBe(ticketId("head.bodx.c2ln"));
  expect(ticketId("opaque")).not.toBe(ticketId("opaqua"));
});

it("decoding never throws, whatever the bytes are", { tags: "slow" }, () => {
  const revocations = create();
  const valid = signed();
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 300 }), fc.nat(), fc.nat(255), (bytes, at, value) => {
      const changed = Uint8Array.from(valid);
      changed[at % changed.byteLength] = value;
      for (const each of [bytes, changed]) revocations.add(each, 20);
      decodeRevocation(String.fromCharCode(...bytes));
      expect(revocations.isBanned(authority.peer, 20)).toBe(false);
    }),
    { numRuns: inject("fuzzCases") },
  );
});
