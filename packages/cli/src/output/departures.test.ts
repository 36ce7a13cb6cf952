import type { Clock } from "@mosaik/primitives";
import { expect, test } from "vitest";
import { DepartureFilter } from "./departures.ts";

const peer = "c".repeat(64);
const address = "/ip4/10.0.0.3/tcp/4180";

function setUp() {
  const timers = new Set<() => void>();
  const after = (_ms: number, run: () => void) => {
    timers.add(run);
    return { cancel: () => void timers.delete(run) };
  };
  const filter = new DepartureFilter({ after } as unknown as Clock); // it only sets timers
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
  return { filter, lines, add, wait };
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
  add("a", 2, "dial.failed", { target: peer });
  wait();
  add("a", 3, "connection.closed", { peer, reason: "lost" });
  filter[Symbol.dispose]();
  expect(lines.slice(2)).toEqual(["2 dial.failed", "3 connection.closed"]);
});
