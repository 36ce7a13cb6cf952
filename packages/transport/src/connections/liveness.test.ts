import { describe, expect, it } from "vitest";
import { Liveness } from "./liveness.ts";

const start = (isDialler = true, scheduleAt = 0): Liveness =>
  new Liveness({ now: 0, pingIntervalMs: 1_000, maxSilenceMs: 3_000, isDialler, scheduleAt });

describe("liveness", () => {
  it("keeps one ping outstanding", () => {
    const liveness = start();
    expect(liveness.tick(1_000)).toEqual({ ping: 1 });
    expect(liveness.tick(2_000)).toEqual({});
    expect(liveness.pong(1, 2_500)).toBe(1_500);
    expect(liveness.tick(3_000)).toEqual({ ping: 2 });
  });

  it("gives a peer up that has owed an answer for the longest silence", () => {
    const liveness = start();
    liveness.tick(1_000);
    liveness.tick(2_000);
    expect(liveness.tick(3_000)).toEqual({});
    expect(liveness.tick(4_000)).toEqual({ dead: true });
  });

  it("takes a peer for silent that owes an answer for a ping interval, and a distant one later", () => {
    const liveness = start();
    liveness.tick(1_000);
    expect(liveness.isSilent(1_900, 20)).toBe(false);
    expect(liveness.isSilent(2_000, 20)).toBe(true);
    expect(liveness.isSilent(2_000, 1_200)).toBe(false);
    liveness.heard(2_000);
    expect(liveness.isSilent(2_000, 20)).toBe(false);
  });

  it("takes a peer for silent at the first tick at which it is, however times are rounded", () => {
    const now = 65_123.4;
    const liveness = new Liveness({
      now,
      pingIntervalMs: 1_000,
      maxSilenceMs: 3_000,
      isDialler: true,
      scheduleAt: now,
    });
    liveness.tick(now);
    const { dueAt } = liveness;
    expect(dueAt - now).toBeLessThan(1_000); // it was rounded
    expect(liveness.isSilent(dueAt, 20)).toBe(true);
  });

  it("takes no peer for silent while this process is late itself", () => {
    const liveness = start();
    liveness.tick(1_000);
    liveness.tick(2_300);
    expect(liveness.isSilent(2_300, 20)).toBe(false);
    liveness.tick(3_300);
    expect(liveness.isSilent(3_300, 20)).toBe(true);
  });

  it("does not blame the peer for a pause of our own", () => {
    const liveness = start();
    liveness.tick(1_000);
    expect(liveness.tick(60_000)).toEqual({});
    expect(liveness.tick(61_000)).toEqual({});
    expect(liveness.tick(62_000)).toEqual({});
    expect(liveness.tick(63_000)).toEqual({ dead: true });
  });

  it("takes a pong to no ping of ours as a sign of life, not as a round trip", () => {
    const liveness = start();
    liveness.tick(1_000);
    expect(liveness.pong(99, 1_100)).toBeUndefined();
  });

  it("returns to its schedule after ticks that came early or late", () => {
    const liveness = start(true, 300);
    const dueAts = [0, 299.5, 1_340, 2_700].map((now) => {
      liveness.pong(liveness.tick(now).ping ?? 0, now);
      return liveness.dueAt;
    });
    expect(dueAts).toEqual([300, 1_300, 2_300, 3_300]);
  });

  it.each([0, 1, 20, 21, 60, 500, 950, 999])(
    "leaves the pings to the dialler, and notices its crash after two intervals, with ticks at %i ms",
    (scheduleAt) => {
      const acceptor = start(false, scheduleAt);
      acceptor.pong(acceptor.tick(0).ping ?? 0, 10);
      const lastPingAt = 10_020;
      let now = 20;
      for (; now < 20_000; now++) {
        if (now <= lastPingAt && now % 1_000 === 20) acceptor.pinged(now);
        if (now < acceptor.dueAt) continue;
        const { ping } = acceptor.tick(now);
        if (now <= lastPingAt + 1_000) expect(ping).toBeUndefined();
        if (acceptor.isSilent(now, 20)) break;
      }
      expect(now - lastPingAt).toBeGreaterThanOrEqual(2_000);
      expect(now - lastPingAt).toBeLessThanOrEqual(2_100);
    },
  );

  it("gives the dialler a whole interval to answer after a pause of the acceptor", () => {
    const acceptor = start(false);
    acceptor.pinged(0);
    expect(acceptor.tick(1_900)).toEqual({ ping: 1 });
    acceptor.tick(2_000);
    expect(acceptor.isSilent(2_000, 20)).toBe(false);
    expect(acceptor.dueAt).toBe(2_900);
  });
});
