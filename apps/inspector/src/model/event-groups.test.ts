import { DisappearedSection } from "@mosaik/discovery/internal";
import { toolTag } from "@mosaik/primitives/internal";
import { DialsSection } from "@mosaik/transport/internal";
import { describe, expect, it } from "vitest";
import {
  describeEvent,
  type EventGroup,
  groupEvents,
  hidesOwnEvents,
  isOwnEvent,
  showsText,
} from "./event-groups.ts";
import type { Fact, NodeEvent } from "./fact.ts";
import { applyFacts, emptySnapshot } from "./snapshot.ts";

const [a, b, c] = ["a".repeat(64), "b".repeat(64), "c".repeat(64)];
let sequence = 0;
const happened = (at: number, peer: string, name: string, facts: NodeEvent["facts"]): NodeEvent => {
  return { at, kind: "event", peer, sequence: sequence++, startedAt: 0, name, facts };
};
const led = (at: number, peer: string, leader: string, term: number): NodeEvent =>
  happened(at, peer, "group.leader-changed", { group: "g", leader: `${leader}#1`, term });

describe("events", () => {
  it("from several nodes about one new leader are grouped, with the leader as the subject", () => {
    const groups = groupEvents([led(1, a, c, 1), led(2, b, c, 1), led(3, c, c, 1)], 9);
    expect(groups).toMatchObject([{ subject: c, reporters: 3, event: { at: 1 } }]);
    expect(groups.map((one) => describeEvent(one, emptySnapshot, []))).toEqual([
      "leads g (term 1)",
    ]);
  });

  it("of an election are one, with the time without a leader", () => {
    const lost = happened(600, a, "group.leader-lost", { group: "g", term: 1 });
    const role = happened(1_000, c, "group.role-changed", { group: "g", role: "leader" });
    const [election, ...others] = groupEvents([lost, led(1_000, a, c, 2), role], 9);
    expect(others).toEqual([]);
    expect(election && describeEvent(election, emptySnapshot, [])).toBe(
      "leads g (term 2) after 0.4 s without a leader",
    );
  });

  it("about lost connections to one node are one", () => {
    const closed = (at: number, peer: string) =>
      happened(at, peer, "connection.closed", { peer: c, reason: "timeout" });
    const groups = groupEvents([closed(1, a), closed(2, b)], 9);
    expect(groups).toMatchObject([{ subject: c, reporters: 2 }]);
    expect(groups.map((one) => describeEvent(one, emptySnapshot, []))).toEqual([
      "lost its connections: timeout",
    ]);
  });

  it("about failed dials to one node are one", () => {
    const failed = (at: number, peer: string) => happened(at, peer, "dial.failed", { target: c });
    const groups = groupEvents([failed(1, a), failed(30_000, a), failed(60_000, b)], 9);
    expect(groups.map((one) => describeEvent(one, emptySnapshot, []))).toEqual([
      "cannot be reached: 2 nodes tried 3 times",
    ]);
  });

  it("about failed dials to an address do not call a node that dialled unreachable", () => {
    const target = "/ip4/10.0.0.2/tcp/4180";
    const failed = (at: number, peer: string) => happened(at, peer, "dial.failed", { target });
    const described = (...events: NodeEvent[]) =>
      groupEvents(events, 9).map((one) => [one.subject, describeEvent(one, emptySnapshot, [])]);
    expect(described(failed(1, a), failed(2, a), failed(3, b))).toEqual([
      [a, "cannot reach 10.0.0.2:4180: 2 nodes tried 3 times"],
    ]);
    expect(described(failed(1, a))).toEqual([[a, "cannot reach 10.0.0.2:4180: 1 node tried once"]]);
  });

  it.each(["/ip4/10.0.0.2/tcp/4180/p2p/12D3KooW", "10.0.0.2:4180"])(
    "about failed dials to %s, the address of a node that has gone, name that node",
    (target) => {
      const address = "/ip4/10.0.0.2/tcp/4180";
      const entry = { tags: ["name=converter-1"], addresses: [address], signedAt: 0, offers: {} };
      const snapshot = applyFacts(emptySnapshot, [
        { at: 0, kind: "entry", peer: c, entry },
        { at: 1, kind: "left", peer: c, reason: "unreachable" },
      ]);
      const failed = happened(2, a, "dial.failed", { target });
      const groups = groupEvents([failed], 9, () => true, snapshot);
      expect(groups.map((one) => [one.subject, describeEvent(one, snapshot, [])])).toEqual([
        [c, "cannot be reached: 1 node tried once"],
      ]);
    },
  );

  it("from both ends of a subscription are one, with the producer as the subject", () => {
    const subscribed = happened(2, a, "stream.subscribed", { stream: "orders", consumer: b });
    const connected = happened(1, b, "stream.connected", { stream: "orders", producer: a });
    const groups = groupEvents([connected, subscribed], 9);
    expect(groups).toMatchObject([{ subject: a, reporters: 2 }]);
    expect(groups.map((one) => describeEvent(one, emptySnapshot, []))).toEqual([
      "sends orders to bbbbbbbb",
    ]);
  });

  it("have the time of the first report", () => {
    const other = happened(3, b, "group.role-changed", { role: "learner" });
    const groups = groupEvents([led(1, a, c, 1), other, led(4, b, c, 1)], 9);
    expect(groups.map(({ event }) => event.at)).toEqual([3, 1]);
  });

  it("about two successive leaders are two groups, the newest first", () => {
    const groups = groupEvents([led(1, a, b, 1), led(2, a, c, 2)], 9);
    expect(groups.map(({ subject }) => subject)).toEqual([c, b]);
  });

  it("about a node's own state are not grouped", () => {
    const roles = [a, b].map((peer) =>
      happened(1, peer, "group.role-changed", { role: "learner" }),
    );
    expect(groupEvents(roles, 9)).toHaveLength(2);
  });

  it("may have any name, also one that every object has", () => {
    const names = ["constructor", "__proto__", "toString"];
    const groups = names.flatMap((name) => groupEvents([happened(1, a, name, {})], 9));
    expect(groups.map((one) => describeEvent(one, emptySnapshot, []))).toEqual(names);
  });

  it("about connections and discoveries of this page are its own", () => {
    expect(isOwnEvent(happened(1, a, "connection.opened", { peer: b }), b)).toBe(true);
    expect(isOwnEvent(happened(1, a, "connection.opened", { peer: c }), b)).toBe(false);
    expect(isOwnEvent(happened(1, a, "peer.discovered", { peer: b }), b)).toBe(false);
    expect(isOwnEvent(happened(1, b, "peer.discovered", { peer: a }), b)).toBe(true);
  });

  it("of its own node are hidden only if that node is a tool and others have reported", () => {
    const lookingThrough = (tags: string[]) => {
      const entry = { tags, addresses: [], signedAt: 0, offers: {} };
      return applyFacts({ ...emptySnapshot, me: a }, [{ at: 0, kind: "entry", peer: a, entry }]);
    };
    const own = happened(1, a, "dial.failed", { target: c });
    const other = happened(2, b, "peer.discovered", { peer: a });
    expect(hidesOwnEvents(lookingThrough([toolTag]), [own, other])).toBe(true);
    expect(hidesOwnEvents(lookingThrough([toolTag]), [own])).toBe(false);
    expect(hidesOwnEvents(lookingThrough(["web"]), [own, other])).toBe(false);
  });
});

describe("the events of nodes that come and go", () => {
  const since = (startedAt: number, event: NodeEvent): NodeEvent => ({ ...event, startedAt });
  const found = (at: number, by: string, peer: string) =>
    happened(at, by, "peer.discovered", { peer });
  const lost = (at: number, by: string, peer: string) =>
    happened(at, by, "peer.departed", { peer, reason: "unreachable" });
  const linesOf = (groups: readonly EventGroup[]): string[] =>
    groups.map((one) => `${one.subject[0]} ${describeEvent(one, emptySnapshot, [])}`).reverse();

  it("say that a new node joined, and not the old ones that it found", () => {
    const events = [
      found(60_010, a, c),
      since(60_000, found(60_020, c, a)),
      since(60_000, found(60_030, c, b)), // b cannot be inspected
    ];
    expect(linesOf(groupEvents(events, 9))).toEqual(["c joined the network"]);
  });

  it("say that an old node joined again after it was cut off", () => {
    const events = [since(5, lost(60_000, c, a)), since(5, found(90_000, c, a))];
    const own = happened(1, a, "peer.updated", { peer: b });
    expect(linesOf(groupEvents([own, ...events], 9, (event) => event !== own))).toEqual([
      "a disappeared: unreachable",
      "a joined the network",
    ]);
  });

  const address = "/ip4/10.0.0.2/tcp/4180";
  const entry = { tags: [], addresses: [address], signedAt: 0, offers: {} };
  const snapshot = applyFacts(emptySnapshot, [
    { at: 0, kind: "entry", peer: c, entry },
    { at: 1, kind: "left", peer: c, reason: "unreachable" },
  ]);
  const crash = (at: number) => [
    happened(at, a, "connection.closed", { peer: c, reason: "lost" }),
    happened(at + 1, b, "stream.disconnected", { stream: "readings", producer: c }),
    happened(at + 2, a, "dial.failed", { target: c }),
    lost(at + 400, a, c),
    lost(at + 15_000, b, c),
    happened(at + 20_000, b, "dial.failed", { target: `${address}/p2p/12D3KooW` }),
  ];

  it("are one line for each crash", () => {
    const events = [...crash(60_000), found(90_000, a, c), ...crash(95_000)];
    expect(linesOf(groupEvents(events, 9, () => true, snapshot))).toEqual([
      "c disappeared: unreachable",
      "c joined the network",
      "c disappeared: unreachable",
    ]);
  });

  it("still show failed dials after a return, or to one who asks for them", () => {
    const failed = happened(99_000, a, "dial.failed", { target: c });
    const events = [...crash(60_000), found(90_000, a, c), failed];
    expect(groupEvents(events, 9, () => true, snapshot)[0]?.event).toBe(failed);
    const isDial = ({ name }: NodeEvent): boolean => name === "dial.failed";
    const dials = groupEvents(crash(60_000), 9, isDial, snapshot);
    expect(linesOf(dials)).toEqual(["c cannot be reached: 2 nodes tried 2 times"]);
  });

  it.each([c, address])("include a dial to %s that fails just after the return", (target) => {
    const late = happened(90_300, b, "dial.failed", { target });
    const events = [...crash(60_000), found(90_000, a, c), late];
    const returned = applyFacts(snapshot, [{ at: 90_000, kind: "entry", peer: c, entry }]);
    expect(linesOf(groupEvents(events, 9, () => true, returned))).toEqual([
      "c disappeared: unreachable",
      "c joined the network",
    ]);
  });

  it("include a dial that fails before a slow node has found the peer", () => {
    const failed = happened(61_000, a, "dial.failed", { target: c });
    const events = [found(60_000, a, c), failed, found(61_100, b, c), lost(61_200, a, c)];
    expect(linesOf(groupEvents(events, 9))).toEqual([
      "c joined the network",
      "c disappeared: unreachable",
    ]);
  });

  describe("on a page that was opened after two crashes", () => {
    const seed = "3b6a27bcceb6a42d62a3a8d02a6f0d73653215771de243a63ac048a18b59da29";
    const seedAddress =
      "/ip4/10.0.0.1/tcp/4180/p2p/12D3KooWDpJ7As7BWAwRMfu1VU2WCqNjvq387JEYKDBj4kx6nXTN";
    const running = (peer: string, name: string): Fact => {
      return {
        at: 0,
        kind: "entry",
        peer,
        entry: { ...entry, addresses: [], tags: [`name=${name}`] },
      };
    };
    const gone = (name: string) => ({ tags: [`name=${name}`], offers: {}, at: 60_000 });
    const disappeared = { [seed]: gone("seed-1"), [c]: gone("db-1") };
    const dials = {
      [c]: [{ at: 1, tookMs: 1, ok: false, tried: [{ address, reason: "refused" }] }],
    };
    const reloaded = applyFacts(emptySnapshot, [
      running(a, "web-1"),
      {
        at: 0,
        kind: "section",
        peer: a,
        name: DisappearedSection.name,
        delta: { to: disappeared },
      },
      { at: 0, kind: "section", peer: a, name: DialsSection.name, delta: { to: dials } },
    ]);
    const failures = [seedAddress, "10.0.0.2:4180"].map((target) =>
      happened(61_000, a, "dial.failed", { target }),
    );
    const events = [lost(60_000, a, seed), lost(60_001, a, c), ...failures];
    const lines = groupEvents(events, 9, () => true, reloaded);

    it("are one line for each", () => {
      expect(linesOf(lines)).toEqual(["3 disappeared: unreachable", "c disappeared: unreachable"]);
    });

    it.each([
      ["DB-1", [c]],
      ["disappeared", [c, seed]],
      ["seed-1 disappeared: unr", [seed]],
      ["web-1", []],
      ["peer.departed", []],
    ])("are found by the text %s only if they show it", (text, subjects) => {
      const matching = lines.filter((line) => showsText(line, text, reloaded, []));
      expect(matching.map(({ subject }) => subject)).toEqual(subjects);
    });

    it("do not blame a node that runs again for the dials to its former run", () => {
      const restarted = applyFacts(reloaded, [running(b, "db-1")]);
      const groups = groupEvents(failures, 9, () => true, restarted);
      expect(groups.map((one) => [one.subject, describeEvent(one, restarted, [])])).toEqual([
        [c, "(former run) cannot be reached: 1 node tried once"],
        [seed, "cannot be reached: 1 node tried once"],
      ]);
    });
  });
});
