import type { PeerId } from "@mosaik/primitives";
import { KnownKeepers } from "@mosaik/streams/advanced";
import { describe, expect, it } from "vitest";
import type { RetainedRun } from "../retention/retained-blocks.ts";
import { Holdings } from "./holdings.ts";
import { type StartPosition, startInHistory, startInLive } from "./start-position.ts";

const producer = "producer" as PeerId;
const since: StartPosition = { kind: "since", sinceMs: 1 };

type Run = Omit<RetainedRun, "producer" | "incarnation"> & { readonly incarnation?: string };

/** The reports of several nodes about the producer. */
function holdingsOf(...reports: readonly (readonly Run[])[]): Holdings {
  const holdings = new Holdings(new KnownKeepers());
  holdings.setPeers(new Set(reports.map((_, n) => `node ${n}` as PeerId)));
  for (const [n, runs] of reports.entries()) {
    const all = runs.map((run) => ({ producer, incarnation: "1", ...run }));
    holdings.report(`node ${n}` as PeerId, 0, all);
  }
  return holdings;
}

function sinceIn(...reports: readonly (readonly Run[])[]): string | undefined {
  const place = startInHistory(holdingsOf(...reports), producer, since);
  return place && `${place.incarnation}/${place.sequence}`;
}

describe("a start since a time", () => {
  it("is the first retained item of that age if all before it are older", () => {
    expect(sinceIn([{ first: 0, end: 9, since: 5, older: 5 }])).toBe("1/5");
  });

  it("is after the last item that is known to be older if the next ones are not retained", () => {
    expect(sinceIn([{ first: 40, end: 90, since: 40, older: 30 }])).toBe("1/30");
    expect(sinceIn([{ first: 90, end: 90, older: 30 }])).toBe("1/30");
    expect(sinceIn([{ first: 40, end: 90, since: 40, older: 0 }])).toBe("1/0");
  });

  it("ignores a node that started later than others and knows less", () => {
    const late = { first: 7, end: 9, since: 7, older: 0 };
    expect(sinceIn([late], [{ first: 0, end: 9, since: 5, older: 5 }])).toBe("1/5");
    expect(sinceIn([{ first: 0, end: 6, older: 6 }], [late])).toBe("1/6");
  });

  it("skips no item that any node considers new, even if clocks differ", () => {
    const slow = { first: 0, end: 9, since: 8, older: 8 };
    expect(sinceIn([{ first: 0, end: 9, since: 5, older: 5 }], [slow])).toBe("1/5");
  });

  it("is in the first run with an item of that age, or else at the end of the last run", () => {
    const older = { incarnation: "1", first: 0, end: 9, older: 9 };
    const later = { incarnation: "2", first: 0, end: 3, older: 0, since: 0 };
    expect(sinceIn([older, later])).toBe("2/0");
    expect(sinceIn([older])).toBe("1/9");
  });

  it("is at the start of the live run if no node retains the stream", () => {
    expect(sinceIn()).toBeUndefined();
    expect(startInLive(since, { incarnation: "1", sequence: 8 }).sequence).toBe(0);
  });
});

describe("a start with the last items", () => {
  const last: StartPosition = { kind: "last", items: 50 };

  it("counts items that are no longer retained", () => {
    const place = startInHistory(holdingsOf([{ first: 80, end: 100 }]), producer, last);
    expect(place).toEqual({ incarnation: "1", sequence: 50 });
    expect(startInLive(last, { incarnation: "1", sequence: 70 }).sequence).toBe(20);
    expect(startInLive(last, { incarnation: "1", sequence: 7 }).sequence).toBe(0);
  });

  it("is in the previous run if the latest has fewer items", () => {
    const runs = [
      { incarnation: "1", first: 0, end: 100 },
      { incarnation: "2", first: 0, end: 30 },
    ];
    expect(startInHistory(holdingsOf(runs), producer, last)).toEqual({
      incarnation: "1",
      sequence: 80,
    });
  });
});
