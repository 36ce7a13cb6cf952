import { expect, it } from "vitest";
import type { Fact } from "./fact.ts";
import { History } from "./history.ts";
import { View } from "./view.ts";

const [a, b] = ["a".repeat(64), "b".repeat(64)];
const entry = (name: string) => ({
  tags: ["voter", `name=${name}`],
  addresses: [],
  offers: {},
  signedAt: 0,
});
const member = (peer: string) => ({ peer, kind: "data", voting: true, bonded: true });

function membership(me: string, of: object): object {
  return {
    machine: "ledger",
    preference: "normal",
    me: `${me}#1`,
    state: "running",
    role: "follower",
    term: 1,
    leader: `${a}#1`,
    instance: "i",
    conflicts: [],
    members: { [`${a}#1`]: member(a), [`${b}#1`]: member(b) },
    version: 1,
    lastIndex: 9,
    lastTerm: 1,
    commit: 9,
    applied: 9,
    lag: 0,
    observers: 0,
    online: true,
    durable: true,
    alarms: [],
    ...of,
  };
}

function viewOf(first: object, second: object | undefined): View {
  const history = new History();
  const group = (peer: string, of: object): Fact => {
    return {
      at: 2,
      kind: "section",
      peer,
      name: "groups",
      delta: { to: { g: membership(peer, of) } },
    } as Fact;
  };
  history.add([
    { at: 1, kind: "began", network: "n", me: "me" },
    { at: 1, kind: "entry", peer: a, entry: entry("one") },
    { at: 1, kind: "entry", peer: b, entry: entry("two") },
    group(a, first),
    ...(second === undefined ? [] : [group(b, second)]),
  ]);
  return new View(history.now, history.events);
}

it("a group with a leader and online voters is not a problem", () => {
  const view = viewOf({ role: "leader" }, {});
  expect(view.problems).toEqual([]);
  expect(view.health.summary).toBe(
    "2 nodes, 1 group healthy, no problems; the next loss stops writes",
  );
});

it("names that peers chose are shown without invisible characters", () => {
  const reason = "the disk\u202e is full";
  expect(viewOf({ role: "leader" }, { state: "halted", reason }).problems).toMatchObject([
    { title: "two halted in ledger", evidence: expect.stringMatching("^the disk‹202e› is full;") },
  ]);
});

it("a voter that was not inspected yet is not reported as missing", () => {
  expect(viewOf({ role: "leader" }, undefined).problems).toEqual([]);
});

it("states agree if at least one member reported its state and no other differs", () => {
  const states = (first: object, second: object): string | undefined =>
    viewOf({ role: "leader", ...first }, second).groups[0]?.states;
  const at = (position: number, hash: string) => ({ checkpoint: { position, hash } });
  expect(states({}, {})).toBe("not compared");
  expect(states(at(256, "x"), {})).toBe("agree");
  expect(states(at(256, "x"), at(256, "x"))).toBe("agree");
  expect(states(at(512, "y"), at(256, "x"))).toBe("agree");
  expect(states(at(256, "x"), at(256, "y"))).toBe("differ");
});

it("a page that was busy reads reports late, which does not mean that clocks differ", () => {
  const title = "The clock of one is wrong";
  const titlesAfter = (...reports: readonly { at: number; now: number }[]): string[] => {
    const history = new History();
    const others = [a, b, "c".repeat(64)];
    const told = (peer: string, at: number, now: number): Fact => {
      const own = {
        network: "n",
        peer,
        tags: [],
        seeds: [],
        addresses: [],
        services: [],
        packages: {},
      };
      const node = { ...own, runtime: "Node.js", now, startedAt: 0 };
      const delta = { to: node };
      return { at, kind: "section", peer, name: "node", delta } as Fact;
    };
    history.add(others.map((peer) => ({ at: 1, kind: "entry", peer, entry: entry("one") })));
    for (const { at, now } of reports) {
      history.add(others.map((peer) => told(peer, at, peer === a ? now : at)));
    }
    return new View(history.now, history.events).problems.map((problem) => problem.title);
  };
  expect(titlesAfter({ at: 30_000, now: 30_000 }, { at: 47_000, now: 32_000 })).toEqual([]);
  expect(titlesAfter({ at: 30_000, now: 15_000 }, { at: 32_000, now: 17_000 })).toEqual([title]);
});

it("a copy of a node's key is reported with the address of the copy, as in mosaik status", () => {
  const me = { ...entry("one"), tickets: 0, version: { epoch: 0, sequence: 0 }, ageMs: 0 };
  const duplicate = ["/ip4/10.0.0.2/tcp/4180"];
  const catalog = { me, peers: {}, size: 0, neighbours: [], refused: {}, duplicate };
  const history = new History();
  history.add([
    { at: 1, kind: "entry", peer: a, entry: entry("one") },
    { at: 2, kind: "section", peer: a, name: "catalog", delta: { to: catalog } },
  ]);
  expect(new View(history.now, history.events).problems).toMatchObject([
    {
      title: "Two nodes run with the key of one",
      evidence: expect.stringContaining("the other at /ip4/10.0.0.2/tcp/4180"),
    },
  ]);
});
