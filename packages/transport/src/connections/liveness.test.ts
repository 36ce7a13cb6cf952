import { describe, expect, it } from "vitest";
import { Liveness } from "./liveness.ts";

const start = (isDialler = true): Liveness =>
  new Liveness({ now: 0, pingIntervalMs: 1_000, silenceMaxMs: 3_000, isDialler });

describe("liveness", () => {
  it("keeps one ping outstanding", () => {
    const liveness = start();
    expect(liveness.tick(1_000)).toEqual({ ping: 1 });
    expect(liveness.tick(2_000)).toEqual({});
    expect(liveness.pong(1, 2_500)).toBe(1_500);
    expect(liveness.tick(3_000)).toEqual({ ping: 2 });
  });

  it("gives a silent peer up", () => {
    const liveness = start();
    liveness.tick(1_000);
    liveness.tick(2_000);
    expect(liveness.tick(3_000)).toEqual({ dead: true });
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
      silenceMaxMs: 3_000,
      isDialler: true,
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

  it("takes turns with the other end, also after pings at the same moment", () => {
    const ends = [start(true), start(false)] as const;
    const latencyMs = 20;
    const arriving: { readonly at: number; readonly run: () => void }[] = [];
    const pings = [0, 0];
    const tick = (from: 0 | 1, now: number): void => {
      const [end, other] = from === 0 ? ends : [ends[1], ends[0]];
      const { ping } = end.tick(now);
      if (ping === undefined) return;
      pings[from] = (pings[from] ?? 0) + 1;
      const [there, back] = [now + latencyMs, now + 2 * latencyMs];
      arriving.push({ at: there, run: () => other.pinged(there) });
      arriving.push({ at: back, run: () => end.pong(ping, back) });
    };
    for (let now = 0; now < 60_000; now++) {
      for (const { at, run } of arriving) if (at === now) run();
      for (const from of [0, 1] as const) if (now === 0 || now >= ends[from].dueAt) tick(from, now);
    }
    for (const count of pings) {
      expect(count).toBeGreaterThan(28);
      expect(count).toBeLessThan(32);
    }
  });
});
