import { seededRandom } from "@mosaik/primitives";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { retryTimings } from "../config.ts";
import type { RefusalReason } from "../wire.ts";
import { SubscribeRetry } from "./subscribe-retry.ts";

function machine(seed = 1): SubscribeRetry {
  return new SubscribeRetry(retryTimings, seededRandom(seed));
}

/** Tries where it is time. Returns whether it was. */
function tried(of: SubscribeRetry, now: number, fresh: boolean): boolean {
  const due = of.isDue(now, fresh);
  if (due) of.start();
  return due;
}

/** How long it waits from `now` on. */
function wait(of: SubscribeRetry, now: number): number {
  return of.state.state === "waiting" ? of.state.until - now : -1;
}

describe("the retry policy of a subscription", () => {
  it("starts a single attempt", () => {
    const subscription = machine();
    expect(tried(subscription, 0, true)).toBe(true);
    expect(tried(subscription, 1, true)).toBe(false);
    subscription.succeed(2);
    expect(tried(subscription, 3, true)).toBe(false);
  });

  it("waits longer from failure to failure, up to a limit", () => {
    const subscription = machine();
    let longest = 0;
    for (let attempt = 0; attempt < 40; attempt++) {
      tried(subscription, 0, true);
      subscription.end(0, "unreachable");
      const base = Math.min(10_000, 250 * 1.6 ** attempt);
      expect(wait(subscription, 0)).toBeGreaterThanOrEqual(base * 0.5);
      expect(wait(subscription, 0)).toBeLessThanOrEqual(base);
      longest = Math.max(longest, wait(subscription, 0));
    }
    expect(longest).toBeGreaterThan(9_000);
  });

  it("is retried when the wait is over, and not before", () => {
    const subscription = machine();
    tried(subscription, 0, true);
    subscription.end(0, "no-capacity");
    const due = wait(subscription, 0);
    expect(tried(subscription, due - 1, false)).toBe(false);
    expect(tried(subscription, due, false)).toBe(true);
  });

  it("is retried immediately when the producer changed, whatever the reason", () => {
    const reasons: RefusalReason[] = ["not-found", "not-allowed", "no-capacity", "too-slow"];
    for (const reason of [...reasons, "incompatible" as const, "unreachable" as const]) {
      const subscription = machine();
      tried(subscription, 0, true);
      subscription.end(0, reason);
      expect(tried(subscription, 0, true)).toBe(true);
    }
  });

  it("is retried quickly after a loss, but not repeatedly", () => {
    const subscription = machine();
    tried(subscription, 0, true);
    subscription.succeed(0);
    subscription.end(100, "unreachable");
    expect(wait(subscription, 100)).toBeLessThanOrEqual(50);
    tried(subscription, 1000, false);
    subscription.succeed(1000);
    subscription.end(1100, "unreachable");
    expect(wait(subscription, 1100)).toBeGreaterThanOrEqual(200);
    tried(subscription, 10_000, false);
    subscription.succeed(10_000);
    subscription.end(20_000, "unreachable");
    expect(wait(subscription, 20_000)).toBeLessThanOrEqual(50);
  });

  it("is rarely retried after a refusal that only a change can lift", () => {
    for (const reason of ["not-allowed", "not-wanted", "incompatible"] as const) {
      const subscription = machine();
      tried(subscription, 0, true);
      subscription.end(0, reason);
      expect(wait(subscription, 0)).toBeGreaterThanOrEqual(30_000);
      expect(tried(subscription, 90_001, false)).toBe(true);
    }
  });

  it("starts over with a producer that withdrew its offer and offers again", () => {
    const subscription = machine();
    tried(subscription, 0, true);
    subscription.end(0, "incompatible");
    subscription.withdraw();
    expect(subscription.state.state).toBe("idle");
    expect(tried(subscription, 1, false)).toBe(true);
  });

  it("continues after the producer withdrew its offer: items in flight arrive", () => {
    const subscription = machine();
    tried(subscription, 0, true);
    subscription.succeed(0);
    subscription.withdraw();
    expect(subscription.state.state).toBe("subscribed");
  });

  it("never has two attempts at a time, whatever happens", () => {
    const event = fc.constantFrom("offered", "fresh", "withdrawn", "accepted", "lost", "refused");
    fc.assert(
      fc.property(fc.array(event), fc.integer(), (events, seed) => {
        const subscription = machine(seed);
        let open = false;
        let now = 0;
        for (const kind of events) {
          now += 500;
          if (kind === "offered" || kind === "fresh") {
            const dial = tried(subscription, now, kind === "fresh");
            expect(dial && open).toBe(false);
            open ||= dial;
          } else if (kind === "withdrawn") subscription.withdraw();
          else if (open && kind === "accepted") subscription.succeed(now);
          else if (open) {
            subscription.end(now, kind === "lost" ? "unreachable" : "not-allowed");
            open = false;
          }
        }
      }),
    );
  });
});
