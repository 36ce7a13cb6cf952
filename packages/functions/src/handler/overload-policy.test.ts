import { describe, expect, it } from "vitest";
import { type Applicant, OverloadPolicy, type Verdict } from "./overload-policy.ts";

/** A round takes 20 ms, and a burst 100 ms. */
const timeoutMs = 600;

/** A policy with a clock that the test moves. */
class Script {
  readonly policy = new OverloadPolicy();
  now = 0;

  /** Ends calls in one turn, each after it has computed for `workMs`. */
  end(calls: number, remainingMs: number, workMs = 0, invokedAt = -1): void {
    for (let left = calls; left > 0; left--) {
      this.now += workMs;
      this.policy.end({ timeoutMs, remainingMs }, invokedAt, this.now);
    }
  }

  ask(call: Partial<Applicant> = {}): Verdict {
    const fresh = { timeoutMs, remainingMs: timeoutMs, hasAlternative: false, hasWaited: false };
    return this.policy.admit({ ...fresh, isPaced: true, ...call }, this.now);
  }

  /** Lets calls ask, and returns how many of them start. */
  starts(calls: number, call: Partial<Applicant> = {}): number {
    const verdicts = Array.from({ length: calls }, () => this.ask(call));
    return verdicts.filter((one) => one === "start").length;
  }

  nextRound(afterMs: number): void {
    this.now += afterMs;
    this.policy.nextRound();
  }

  get isLimited(): boolean {
    return this.policy.roundMs !== undefined;
  }
}

/** Returns a script in which calls that compute for `workMs` have begun the limit. */
function overloaded(workMs = 30): Script {
  const script = new Script();
  script.end(40, 0, workMs);
  script.policy.endTurn(script.now);
  script.nextRound(0);
  return script;
}

describe("the limit", () => {
  it("begins with the eleventh miss in a row", () => {
    const script = new Script();
    script.end(10, 0, 30);
    expect(script.starts(1_000)).toBe(1_000);
    script.end(1, 0, 30);
    expect(script.policy.roundMs).toBeCloseTo(20);
  });

  it("does not begin while a third of the calls miss their deadlines", () => {
    const script = new Script();
    for (let left = 100; left > 0; left--) {
      script.end(1, 0, 30);
      script.end(2, 400, 30);
      script.policy.endTurn(script.now);
    }
    expect(script.isLimited).toBe(false);
  });

  it.each([
    ["at the end of their turn", (script: Script) => script.policy.endTurn(script.now)],
    ["when their turn goes on to read a call", (script: Script) => script.ask()],
  ])("begins if answers are late %s", (_, notice) => {
    const script = new Script();
    script.end(30, 100, 30);
    expect(script.isLimited).toBe(false);
    notice(script);
    expect(script.isLimited).toBe(true);
  });

  it("lasts while the queue is long, and ends after 60 rounds with a short queue", () => {
    const script = overloaded();
    const play = (rounds: number, calls: number): boolean => {
      for (let left = rounds; left > 0; left--) {
        script.starts(calls);
        script.nextRound(1_000);
      }
      return script.isLimited;
    };
    expect([play(70, 9), play(59, 8), play(1, 8)]).toEqual([true, true, false]);
    script.end(1, 0);
    expect(script.isLimited).toBe(false);
  });

  it("keeps its rounds beside hasty calls that miss their deadlines", () => {
    const { policy, now } = overloaded();
    for (let left = 100; left > 0; left--) policy.miss(20, now);
    expect(policy.roundMs).toBeCloseTo(20);
  });

  it("still holds for new calls after calls from other handlers have missed the rest of their timeout", () => {
    const script = overloaded();
    script.ask({ hasAlternative: true });
    for (const restMs of [350, 200])
      for (let left = 50; left > 0; left--) script.policy.miss(restMs, script.now);
    expect(script.starts(50)).toBe(16);
  });
});

describe("a round", () => {
  it("adds to an urgent call only what can compute in its time, and after a stall a burst", () => {
    const script = overloaded();
    script.ask({ remainingMs: 100 });
    const starts = [0, 20, 20, 20, 20, 5_000].map((ms) => {
      script.nextRound(ms);
      return script.starts(50);
    });
    expect(starts).toEqual([3, 1, 0, 1, 1, 4]);
  });

  it("starts more than a burst, as long as all of its calls can end in time", () => {
    expect(overloaded().starts(50)).toBe(17);
  });

  it("starts no more than its oldest call can wait for, until the answers have left", () => {
    const script = overloaded();
    script.ask({ remainingMs: 290 });
    expect(script.starts(50)).toBe(6);
    script.end(7, 80, 30);
    script.policy.endTurn(script.now);
    script.nextRound(0);
    expect(script.starts(50)).toBeGreaterThanOrEqual(17);
  });

  it("starts no more because cheap calls end at once", () => {
    const script = overloaded();
    script.ask({ remainingMs: 290 });
    script.end(100, timeoutMs, 0, script.now);
    expect(script.starts(50)).toBe(6);
  });

  it("starts all calls that only wait, even after a stall between two of their ends", () => {
    const script = overloaded(0);
    expect(script.starts(1_000)).toBe(1_000);
    script.end(1, 0);
    script.end(1, 0, 800);
    script.end(50, 0);
    script.nextRound(1_000);
    expect(script.starts(50)).toBe(50);
  });

  it("starts calls that are not paced, until handlers have blocked for a whole burst", () => {
    const script = overloaded();
    script.starts(50, { remainingMs: 300 });
    expect(script.ask({ isPaced: false })).toBe("start");
    script.policy.block(101);
    expect(script.ask({ isPaced: false })).toBe("wait");
  });

  it("starts an old call only if no work is pending, and that call has not waited", () => {
    const script = overloaded();
    expect(script.ask({ remainingMs: 50, hasWaited: true })).toBe("no-capacity");
    expect(script.ask({ remainingMs: 50 })).toBe("start");
    expect(script.ask({ remainingMs: 50 })).toBe("no-capacity");
  });
});

describe("a call that has waited for three fifths of its timeout", () => {
  it.each([
    ["starts if few calls wait behind it", 3, "start"],
    ["is refused if it would leave a long queue less than two bursts", 30, "no-capacity"],
  ])("%s", (_, waiting, verdict) => {
    const script = overloaded();
    script.starts(4, { remainingMs: 200 });
    expect(script.starts(waiting)).toBe(0);
    script.nextRound(360);
    expect(script.ask({ remainingMs: 240, hasWaited: true })).toBe(verdict);
  });
});

describe("an old call with no queue behind it", () => {
  it.each([
    ["is refused if calls from other handlers can fill its burst", 300, "no-capacity"],
    ["starts if no call has had another handler for a whole timeout", 600, "start"],
  ])("%s", (_, afterMs, verdict) => {
    const script = overloaded();
    script.ask({ hasAlternative: true });
    script.nextRound(afterMs);
    expect(script.ask({ remainingMs: 150, hasWaited: true })).toBe(verdict);
  });
});

describe("a call that finds its round full", () => {
  it.each([
    ["waits if it outlasts the pending work", { remainingMs: 200 }, "wait"],
    ["goes to another handler if it can", { hasAlternative: true }, "busy"],
    ["is refused if it would end too late", { remainingMs: 190 }, "no-capacity"],
    ["starts if it has more than twice the timeout", { timeoutMs: 1_700 }, "start"],
  ])("%s", (_, call, verdict) => {
    const script = overloaded();
    script.starts(4, { remainingMs: 200 });
    expect(script.ask(call)).toBe(verdict);
  });

  it("is refused sooner if calls run for long", () => {
    const script = overloaded();
    const invokedAt = script.now;
    script.now += 300;
    script.end(60, 100, 0, invokedAt);
    script.ask({ remainingMs: 200 });
    script.policy.block(101);
    expect(script.ask({ remainingMs: 450 })).toBe("wait");
    expect(script.ask({ remainingMs: 350 })).toBe("no-capacity");
  });
});
