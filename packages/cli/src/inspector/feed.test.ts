import { expect, test } from "vitest";
import { unseenEvents } from "./feed.ts";
import type { NodeEvent } from "./wire.ts";

const event = (peer: string, startedAt: number, sequence: number): NodeEvent => {
  return { at: 0, kind: "event", peer, startedAt, sequence, name: "e", facts: {} };
};

test("a feed continues after the page's last event, even if a node restarts with its clock set back", () => {
  const last = event("a", 200, 1);
  const other = event("b", 200, 1);
  const later = [event("a", 200, 2), event("a", 100, 1)];
  const events = [other, event("a", 300, 7), last, ...later];
  expect(unseenEvents(events, new Map([["a", last]]))).toEqual([other, ...later]);
});
