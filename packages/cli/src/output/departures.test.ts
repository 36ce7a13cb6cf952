import type { Clock } from "@mosaik/primitives";
import { expect, test } from "vitest";
import { DepartureFilter } from "./departures.ts";

const peer = "c".repeat(64);
const address = "/ip4/10.0.0.3/tcp/4180";

function setUp() {
  const time = { second: 0 };
  const timers = new Set<() => void>();
  const after = (_ms: number, run: () => void) => {
    timers.add(run);
    return { cancel: () => void timers.delete(run) };
  };
  const now = (): number => time.second * 1_000;
  const filter = new DepartureFilter({ after, now } as unknown as Clock); // it needs no more of a clock
  filter.learnAddresses(peer, [address]);
  const lines: string[] = [];
  const add = (by: string, second: number, name: string, facts: Record<string, string>): void =>
    filter.add(by, { name, at: new Date(second * 1_000), facts }, () => {
      lines.push(`${second} ${name}`);
    });
  const wait = (): void => {
    for (const run of timers) run();
    timers.clear();
  };
  return { filter, lines, add, wait, time };
}

test("each crash is one line, however many nodes report it and what follows from it", () => {
  const { lines, add, wait } = setUp();
  for (const start of [0, 20]) {
    for (const by of ["a", "b"]) {
      add(by, start, "connection.closed", { peer, reason: "lost" });
      add(by, start + 1, "dial.failed", { target: peer });
      add(by, start + 2, "peer.departed", { peer, reason: "unreachable" });
      add(by, start + 3, "dial.failed", { target: address });
    }
    add("a", start + 9, "peer.discovered", { peer });
  }
  wait();
  expect(lines).toEqual([
    "2 peer.departed",
    "9 peer.discovered",
    "22 peer.departed",
    "29 peer.discovered",
  ]);
});

test("failures that no departure explains are printed late, or at the end", () => {
  const { filter, lines, add, wait } = setUp();
  add("a", 0, "peer.departed", { peer, reason: "unreachable" });
  add("a", 1, "peer.discovered", { peer });
  add("a", 6, "dial.failed", { target: peer });
  wait();
  add("a", 7, "connection.closed", { peer, reason: "lost" });
  filter[Symbol.dispose]();
  expect(lines.slice(2)).toEqual(["6 dial.failed", "7 connection.closed"]);
});

test("a dial that fails just after a return belongs to the absence, but a lost connection does not", () => {
  const { lines, add, wait } = setUp();
  add("a", 0, "peer.departed", { peer, reason: "unreachable" });
  add("a", 9, "peer.discovered", { peer });
  add("b", 10, "dial.failed", { target: peer });
  add("b", 11, "dial.failed", { target: address });
  add("b", 12, "connection.closed", { peer, reason: "lost" });
  wait();
  expect(lines.slice(2)).toEqual(["12 connection.closed"]);
});

test("a dial to a former run is not blamed on the run that has its address now", () => {
  const { filter, lines, add, wait, time } = setUp();
  const former = "3b6a27bcceb6a42d62a3a8d02a6f0d73653215771de243a63ac048a18b59da29";
  const itsAddress = `${address}/p2p/12D3KooWDpJ7As7BWAwRMfu1VU2WCqNjvq387JEYKDBj4kx6nXTN`;
  filter.learnAddresses(former, [itsAddress]);
  add("a", 0, "peer.departed", { peer: former, reason: "unreachable" });
  for (time.second of [9, 13]) filter.learnAddresses(peer, [address]);
  add("a", 10, "dial.failed", { target: "10.0.0.3:4180" });
  add("a", 15, "dial.failed", { target: "10.0.0.3:4180" });
  add("a", 40, "dial.failed", { target: itsAddress });
  wait();
  expect(lines).toEqual(["0 peer.departed", "15 dial.failed"]);
});
