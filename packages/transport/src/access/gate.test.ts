import { networkId, type PeerId, silentLogger } from "@mosaik/primitives";
import { clampedDate } from "@mosaik/primitives/internal";
import { ed25519 } from "@mosaik/primitives/system";
import { World } from "@mosaik/testing";
import { describe, expect, it } from "vitest";
import { signedTicket } from "../../test/signed-ticket.ts";
import { decisionsMax, doubtMsMax } from "../config.ts";
import { type GateInit, NodeGate } from "./gate.ts";
import { decodeRevocation, Revocations, signRevocation, ticketId } from "./revocations.ts";
import type { Rule, TicketHolder, TicketRule } from "./rules.ts";

const network = networkId("test");
const authority = ed25519.identity(new Uint8Array(32).fill(1));
const peerAt = (at: number) => at.toString(16).padStart(64, "0") as PeerId; // any 64 digits
const ada = { peer: peerAt(1), networkId: network, tickets: [] };
const readPrices = { grant: "read:collection:prices" } as const;

function setUp(settings: Pick<GateInit, "admit" | "grants" | "operators"> = {}) {
  const world = new World({ seed: 1 });
  const clock = world.clock();
  const revocations = new Revocations({ network, authorities: [authority.peer], ed25519 });
  const init = { network, local: peerAt(0), clock, log: silentLogger, revocations };
  const gate = new NodeGate({ ...init, ...settings });
  const revoke = (what: { ticket: string } | { peer: PeerId }): void => {
    const subject =
      "peer" in what
        ? ({ kind: "peer", id: what.peer } as const)
        : ({ kind: "ticket", id: ticketId(what.ticket) } as const);
    const at = Math.floor(clock.now());
    const revocation = { ...subject, network, at, until: at + 60_000, isLifted: false };
    const signed = decodeRevocation(signRevocation(revocation, authority)) ?? new Uint8Array();
    revocations.add(signed, at);
  };
  return { world, clock, gate, revoke };
}

/** Admits every peer. A ticket is a grant, followed by a space and the time of its expiry if it has one. */
const admit: TicketRule = async ({ tickets }) => ({
  until: clampedDate(Number.POSITIVE_INFINITY),
  grants: tickets.map((ticket) => {
    const [grant = "", until = "Infinity"] = ticket.split(" ");
    return { ticket, until: clampedDate(Number(until)), grants: [grant] };
  }),
});

describe("grants", () => {
  it("without `admit` and `grants`, every peer has every grant until it is banned", () => {
    const { gate, revoke } = setUp();
    expect(gate.allows(ada, readPrices)).toBe(true);
    revoke(ada);
    expect(gate.allows(ada, readPrices)).toBe(false);
  });

  it("the configuration gives grants to one peer or to all, and nothing else is granted", () => {
    const { gate } = setUp({ grants: { "*": [readPrices.grant], [ada.peer]: ["keep:data"] } });
    const other = { peer: peerAt(2) };
    expect(gate.allows(other, readPrices)).toBe(true);
    expect(gate.allows(other, { grant: "keep:data" })).toBe(false);
    expect(gate.allows(ada, { grant: "keep:data" })).toBe(true);
  });

  it("an authority's operator may read and change the data until its ticket expires, but runs no jobs", async () => {
    const operators = { network, authorities: [authority.peer], ed25519 };
    const { world, clock, gate } = setUp({ grants: {}, operators });
    const exp = Math.ceil(clock.now() / 1_000) + 60;
    const claims = { iss: authority.peer, sub: ada.peer, network: "test", grants: ["*"], exp };
    gate.show(ada.peer, [signedTicket(authority, claims)]);
    expect(gate.allows(ada, { grant: "write:collection:prices" })).toBe(true);
    expect(gate.allows(ada, { grant: "work:queue:emails" })).toBe(false);
    expect(gate.allows(ada, { grant: "keep:data" })).toBe(false);
    await world.run(62_000);
    expect(gate.allows(ada, readPrices)).toBe(false);
    gate.close();
  });

  it("a grant ends with its own ticket, while those of other tickets go on without a pause", async () => {
    const { world, clock, gate, revoke } = setUp({ admit });
    gate.show(ada.peer, [
      `${readPrices.grant} ${clock.now() + 1_000}`,
      "add:queue:a",
      "add:queue:b",
    ]);
    const granted = () =>
      (["read:collection:prices", "add:queue:a", "add:queue:b"] as const).filter((grant) =>
        gate.allows(ada, { grant }),
      );
    expect(await gate.decide(ada, readPrices)).toBe(true);
    await world.run(1_000);
    expect(granted()).toEqual(["add:queue:a", "add:queue:b"]);
    revoke({ ticket: "add:queue:a" });
    expect(granted()).toEqual(["add:queue:b"]);
  });

  it("the tickets in a catalog entry count only while the peer is not connected", async () => {
    const { gate } = setUp({ admit });
    const entry = { peer: ada.peer, tickets: [readPrices.grant] };
    expect(await gate.decide(entry, readPrices)).toBe(true);
    gate.show(ada.peer, []);
    gate.allows(entry, readPrices);
    await gate.pending(entry, readPrices);
    expect(gate.allows(entry, readPrices)).toBe(false);
  });
});

describe("rules", () => {
  it("no cached yes outlives a revocation, even if the peer was idle", async () => {
    const { gate, revoke } = setUp();
    const right = {
      rule: (async ({ tickets }) => tickets.includes("a")) satisfies Rule<TicketHolder>,
    };
    gate.show(ada.peer, ["a"]);
    expect(await gate.decide(ada, right)).toBe(true);
    revoke({ ticket: "a" });
    expect(gate.allows(ada, right)).toBe(false);
    expect(await gate.decide(ada, right)).toBe(false);
  });

  it("a yes that arrives after the revocation of its ticket does not count", async () => {
    const { gate, revoke } = setUp();
    const right = {
      rule: (async ({ tickets }) => tickets.includes("a")) satisfies Rule<TicketHolder>,
    };
    gate.show(ada.peer, ["a"]);
    const deciding = gate.decide(ada, right);
    revoke({ ticket: "a" });
    expect(await deciding).toBe(false);
  });

  it("running work waits only briefly for a slow rule after a revocation", async () => {
    const { world, gate, revoke } = setUp();
    const rule: Rule<TicketHolder> = ({ tickets }) =>
      tickets.length === 2 ? Promise.resolve(true) : new Promise(() => {});
    gate.show(ada.peer, ["a", "b"]);
    await gate.decide(ada, { rule });
    revoke({ ticket: "a" });
    expect(gate.stillAllows(ada, { rule })).toBe(true);
    await world.run(doubtMsMax);
    expect(gate.stillAllows(ada, { rule })).toBe(false);
  });

  it("any number of strangers that are refused displaces no member", { tags: "slow" }, async () => {
    const { world, gate } = setUp();
    const right = { rule: async ({ peer }: { peer: PeerId }) => peer === ada.peer };
    await gate.decide(ada, right);
    for (let stranger = 2; stranger <= decisionsMax + 10; stranger++) {
      gate.allows({ peer: peerAt(stranger) }, right);
      if (stranger % 10_000 === 0) await world.run(1);
    }
    expect(gate.allows(ada, right)).toBe(true);
  });

  it("an answer with a `then` field that is not a function counts at once", () => {
    const { clock, gate } = setUp();
    const answer = {
      ...JSON.parse('{ "then": "ask again" }'),
      until: new Date(clock.now() + 1_000),
    };
    expect(gate.allows(ada, { rule: () => answer })).toBe(true);
  });
});
