import type { Codec, PeerId } from "@mosaik/primitives";
import { concatBytes } from "@mosaik/primitives/internal";
import { frame, frameKinds } from "@mosaik/transport/internal";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { rememberedMax } from "../config.ts";
import { defineStream } from "../define-stream.ts";
import { emptyInbox, Inbox, type InboxSelection } from "./inbox.ts";
import type { RawSource } from "./raw-source.ts";

/** A source that notes what it is told. */
class NotedSource implements RawSource {
  incarnation = "1";
  position = 0;
  readonly version = 1;
  filters = false;
  readonly traces = false;
  readonly peer: PeerId;
  cost = 0;
  lost = 0;
  filtered = 0;
  constructor(name: string) {
    this.peer = name as PeerId; // any text will do here
  }
  acknowledge(cost: number): void {
    this.cost += cost;
  }
  markCaughtUp(): void {}
  countUnreadable(): void {
    this.lost++;
  }
  countFiltered(): void {
    this.filtered++;
  }
}

const bad = 0xff;

function inboxOf<Item>(
  decode: (bytes: Uint8Array) => Item,
  selection: InboxSelection = {},
): Inbox<Item> {
  const codec: Codec<Item> = {
    id: "test/1",
    encode: () => new Uint8Array(),
    decode: (bytes) => ({ ok: true, value: decode(bytes) }),
  };
  return new Inbox(defineStream("test", { codec }), selection);
}

/** An inbox of one-byte items; one of them does not decode. */
function inbox(): Inbox<number> {
  return inboxOf(([byte = -1]) => {
    if (byte === bad) throw new Error("bad item");
    return byte;
  });
}

function frames(...items: number[]): Uint8Array {
  return concatBytes(...items.map((item) => frame(frameKinds.data, Uint8Array.of(item))));
}

function drain(box: Inbox<number>): string[] {
  const seen: string[] = [];
  for (let next = box.takeDelivery(); next !== undefined; next = box.takeDelivery()) {
    if (next.kind === "initial-state") throw new Error("no source has sent a state");
    const what = next.kind === "item" ? `${next.sequence}=${next.item}` : `gap ${next.count}`;
    seen.push(`${next.producer} ${what}`);
  }
  return seen;
}

describe("an inbox", () => {
  it("keeps the position of a steady producer while thousands of others come and go", () => {
    const steady = new NotedSource("steady");
    const box = inbox();
    for (let at = 0; at < rememberedMax; at++) {
      box.onPack(steady, frames(1), 1, at, 0);
      box.onPack(new NotedSource(`brief ${at}`), frames(1), 1, 0, 0);
    }
    drain(box);
    expect(box.position.size).toBe(rememberedMax);
    expect(box.position.get(steady.peer)?.sequence).toBe(rememberedMax);
  });

  it("keeps the order of arrival over its producers, and counts each one's items", () => {
    const [a, b] = [new NotedSource("a"), new NotedSource("b")];
    const box = inbox();
    box.onPack(a, frames(1, 2), 2, 10, 0);
    box.onPack(b, frames(3), 1, 0, 0);
    box.onPack(a, frames(4), 1, 12, 0);
    expect(drain(box)).toEqual(["a 10=1", "a 11=2", "b 0=3", "a 12=4"]);
    expect([a.cost, b.cost]).toEqual([3 * 33, 33]);
    expect(box.empty).toBe(true);
  });

  it("is empty before something has arrived, even if items may be undefined", () => {
    const box = inboxOf<undefined>(() => undefined);
    expect(box.take()).toBe(emptyInbox);
    box.onPack(new NotedSource("a"), frames(1), 1, 0, 0);
    expect(box.take()).toBeUndefined();
    expect(box.take()).toBe(emptyInbox);
  });

  it("joins neighbouring gaps of one producer", () => {
    const a = new NotedSource("a");
    const box = inbox();
    box.onGap(a, 3);
    box.onGap(a, 4);
    box.onPack(a, frames(1), 1, 7, 0);
    box.onGap(a, 1);
    box.onGap(a, undefined);
    expect(drain(box)).toEqual(["a gap 7", "a 7=1", "a gap undefined"]);
  });

  it("skips gaps when only items are taken", () => {
    const a = new NotedSource("a");
    const box = inbox();
    box.onGap(a, 3);
    box.onPack(a, frames(1, 2, 3), 3, 3, 0);
    box.onGap(a, 9);
    expect(box.takeBatch(2)).toEqual([1, 2]);
    expect(box.take()).toBe(3);
    expect(box.take()).toBe(emptyInbox);
    expect(box.empty).toBe(true);
  });

  it("has a gap of one with the reason in place of an item that cannot be decoded", () => {
    const [a, b] = [new NotedSource("a"), new NotedSource("b")];
    const box = inbox();
    box.onPack(a, frames(1, bad, 2), 3, 0, 0);
    box.onPack(b, frames(7), 1, 0, 0);
    box.onPack(a, frames(bad), 1, 3, 0);
    expect(box.takeDelivery()).toMatchObject({ item: 1 });
    expect(box.takeDelivery()).toEqual({
      kind: "gap",
      count: 1,
      producer: "a",
      reason: new Error("bad item"),
    });
    expect(drain(box)).toEqual(["a 2=2", "b 0=7", "a gap 1"]);
    expect([a.lost, a.cost]).toEqual([2, 4 * 33]);
  });

  it("delivers each item once, in order, with any mix of methods", () => {
    const arrival = fc.array(fc.integer({ min: 0, max: 9 }), { minLength: 1, maxLength: 5 });
    const way = fc.constantFrom("one", "batch", "delivery");
    fc.assert(
      fc.property(fc.array(arrival), fc.array(way), (arrivals, ways) => {
        const box = inbox();
        const intake = new NotedSource("a");
        let sequence = 0;
        for (const items of arrivals) {
          box.onPack(intake, frames(...items), items.length, sequence, 0);
          sequence += items.length;
        }
        const seen: number[] = [];
        for (const next of [...ways, ...Array<string>(sequence).fill("one")]) {
          if (next === "batch") seen.push(...box.takeBatch(3));
          else if (next === "one") {
            const item = box.take();
            if (item !== emptyInbox) seen.push(item);
          } else {
            const delivery = box.takeDelivery();
            if (delivery?.kind !== "item") continue;
            expect(delivery.sequence).toBe(seen.length);
            seen.push(delivery.item);
          }
        }
        expect(seen).toEqual(arrivals.flat());
        expect(intake.cost).toBe(seen.length * 33);
      }),
    );
  });
});

it("an inbox applies the filter where the producer does not", () => {
  const source = new NotedSource("a");
  const items = inboxOf(([byte = -1]) => byte, { matches: (item) => Number(item) > 2 });
  items.onPack(source, frames(1, 2, 3, 1, 4), 5, 10, 0);
  expect(items.takeDelivery()).toEqual({ kind: "item", item: 3, producer: "a", sequence: 12 });
  expect([items.take(), items.take(), source.filtered]).toEqual([4, emptyInbox, 3]);
  source.filters = true;
  items.onPack(source, frames(1), 1, 15, 0);
  expect(items.take()).toBe(1);
});

it("an inbox of the newest items asks for more once it is empty and read again", () => {
  const source = new NotedSource("a");
  const items = inboxOf(([byte = -1]) => byte, { isConflating: true });
  items.onPack(source, frames(1, 2), 2, 0, 0);
  expect([items.take(), items.take(), source.cost]).toEqual([1, 2, 0]);
  expect([items.take(), source.cost]).toEqual([emptyInbox, 2 * 33]);
});

it("the inbox of a recorder keeps the missing end of a run apart from the gap of the next run", () => {
  const inbox = inboxOf(() => 0, { separatesRuns: true });
  const earlier = Object.assign(new NotedSource("feed"), { position: 10 });
  const later = Object.assign(new NotedSource("feed"), { incarnation: "2", position: 2 });
  inbox.onGap(earlier, 3);
  inbox.onGap(earlier, 4);
  inbox.onGap(later, undefined);
  expect([inbox.takeRunDelivery(), inbox.takeRunDelivery()]).toMatchObject([
    { kind: "gap", incarnation: "1", sequence: 10, count: 7 },
    { kind: "gap", incarnation: "2", sequence: 2, count: undefined },
  ]);
});
