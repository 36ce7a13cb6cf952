import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { itemCost, ReceiveCredit, SendCredit } from "./credit.ts";

describe("a window", () => {
  it("lets items of any size pass, and is exceeded by at most one item", () => {
    const sizes = fc.array(fc.nat(3000), { minLength: 1, maxLength: 200 });
    fc.assert(
      fc.property(fc.integer({ min: 1024, max: 5000 }), sizes, fc.nat(), (window, items, seed) => {
        const sender = new SendCredit(window);
        const receiver = new ReceiveCredit(window, 3000);
        const onTheWay: number[] = [];
        let next = 0;
        let taken = 0;
        for (let step = 0; taken < items.length; step++) {
          const cost = itemCost(items[next] ?? 0);
          const canSend = next < items.length && sender.allowsOne(cost);
          // Now and then the application takes first; it always does where nothing can be sent.
          if (canSend && (onTheWay.length === 0 || (seed >> (step % 16)) % 3 !== 0)) {
            sender.spend(cost);
            expect(receiver.receive(cost)).toBe(true);
            onTheWay.push(cost);
            next++;
          } else {
            expect(onTheWay.length).toBeGreaterThan(0); // no deadlock
            const due = receiver.take(onTheWay.shift() ?? 0);
            taken++;
            if (due > 0) expect(sender.restore(due)).toBe(true);
          }
          expect(sender.outstanding).toBeGreaterThanOrEqual(0);
          expect(sender.outstanding).toBeLessThan(window + itemCost(3000));
        }
      }),
    );
  });

  it("rejects more returned credit than is outstanding", () => {
    const sender = new SendCredit(4096);
    sender.spend(100);
    expect(sender.restore(101)).toBe(false);
    expect(sender.restore(100)).toBe(true);
    expect(sender.restore(1)).toBe(false);
  });

  it("is returned in quarters, not item by item", () => {
    const receiver = new ReceiveCredit(4000, 1000);
    receiver.receive(3000);
    expect([receiver.take(600), receiver.take(600), receiver.take(600)]).toEqual([0, 1200, 0]);
  });

  it("detects a sender without credit", () => {
    const receiver = new ReceiveCredit(4000, 1000);
    expect(receiver.receive(4000)).toBe(true);
    expect(receiver.receive(1033)).toBe(false);
  });

  it("counts waiting items until they are taken", () => {
    const receiver = new ReceiveCredit(4000, 1000);
    receiver.receive(3000);
    receiver.take(600);
    expect(receiver.waiting).toBe(2400);
    receiver.take(600);
    expect(receiver.waiting).toBe(1800);
  });
});
