import { digest, MosaikError, networkId, type PeerId, silentLogger } from "@mosaik/primitives";
import { World } from "@mosaik/testing";
import { describe, expect, it } from "vitest";
import { Answers } from "./answers.ts";
import { NodeGate } from "./gate.ts";
import { RenewalWatch } from "./renewal-watch.ts";
import type { Rule } from "./rules.ts";

/** A version of a peer's catalog entry. Versions differ in their offers, and in the fields of `changes`. */
function peer(sequence = 0, changes: object = {}) {
  const id = digest("test", "peer") as PeerId; // any digest will do here
  return {
    peer: id,
    version: { epoch: 1, sequence },
    at: new Date(sequence),
    addresses: ["/memory/1"],
    tags: new Set(["worker"]),
    offers: new Map([["topic", new Set([sequence])]]),
    ...changes,
  };
}

type Entry = ReturnType<typeof peer>;

function decide(rule: Rule<Entry>) {
  const world = new World({ seed: 1 });
  const reports: string[] = [];
  const clock = world.clock();
  const gate = new NodeGate({
    network: networkId("test"),
    local: digest("test", "local") as PeerId,
    clock,
    log: { error: (message) => reports.push(message) },
  });
  return { world, clock, gate, allows: (entry: Entry) => gate.allows(entry, { rule }), reports };
}

describe("the decision about a peer", () => {
  it("is made at once by a synchronous rule, and only true allows", () => {
    const badEnds = [{ until: 1e15 }, { until: new Date("never") }];
    for (const answer of [true, false, undefined, "true", 1, {}, ...badEnds]) {
      const { allows, reports } = decide(() => answer as boolean); // callers in JavaScript return anything
      expect(allows(peer())).toBe(answer === true);
      expect(reports).toHaveLength(typeof answer === "boolean" ? 0 : 1);
    }
  });

  it("refuses while an asynchronous rule has not answered, and for good if it never does", async () => {
    const { world, allows, reports } = decide(() => new Promise(() => {}));
    expect(allows(peer())).toBe(false);
    await world.run(20_000);
    expect(allows(peer())).toBe(false);
    expect(reports).toHaveLength(1);
  });

  it("does not wait for one of several rules once another has refused", async () => {
    const rule = Object.assign(() => true, {
      parts: [() => new Promise<never>(() => {}), () => false],
    });
    expect(await decide(rule).gate.decide(peer(), { rule })).toBe(false);
  });

  it("is a no if one of several rules says no, although another says yes", async () => {
    const [yes, no] = [() => true, () => false];
    for (const parts of [
      [yes, no],
      [no, yes],
      [async () => true, async () => false],
    ]) {
      const rule = Object.assign(() => true, { parts });
      expect(await decide(rule).gate.decide(peer(), { rule })).toBe(false);
    }
  });

  it("ends at its time, unless a renewed ticket has extended it", async () => {
    for (const isAsync of [false, true]) {
      const until = ({ version }: Entry) => ({ until: new Date((version.sequence + 1) * 10_000) });
      const { world, allows } = decide((info) =>
        isAsync ? Promise.resolve(until(info)) : until(info),
      );
      const started = world.clock().now();
      const allowed: boolean[] = [];
      const info = (sequence: number) => peer(started / 10_000 + sequence);
      allows(info(0));
      for (const [ms, sequence] of [
        [9_999, 0],
        [0, 1],
        [1, 1],
        [9_999, 1],
        [1, 1],
      ] as const) {
        await world.run(ms);
        allowed.push(allows(info(sequence)));
      }
      expect(allowed).toEqual([true, true, true, true, false]);
    }
  });

  it("is the last answer although the entry changes faster than the rule answers", async () => {
    let isBanned = false;
    let asked = 0;
    const { world, allows } = decide(async () => {
      asked++;
      const answer = !isBanned;
      await new Promise<void>((resolve) => void world.clock().after(1_000, resolve));
      return answer;
    });
    const changeFor = async (seconds: number, from: number): Promise<boolean[]> => {
      const allowed: boolean[] = [];
      for (let step = 0; step < seconds * 10; step++) {
        allowed.push(allows(peer(from + step)));
        await world.run(100);
      }
      return allowed;
    };
    expect((await changeFor(5, 0)).at(-1)).toBe(true);
    isBanned = true;
    expect((await changeFor(5, 100)).at(-1)).toBe(false);
    expect(asked).toBeLessThanOrEqual(10);
  });

  it("is made again for a new version of its entry, and stays until then", async () => {
    const { world, allows } = decide(async ({ version }) => version.sequence < 2);
    expect(allows(peer(0))).toBe(false);
    await world.run(1);
    expect(allows(peer(0))).toBe(true);
    expect(allows(peer(2))).toBe(true);
    await world.run(1);
    expect(allows(peer(2))).toBe(false);
  });
});

describe("the renewal of an answer", () => {
  const hang = () => new Promise<never>(() => {});
  const reject = () => Promise.reject(new Error("down"));
  const fail = (): never => {
    throw new Error("down");
  };

  /** A peer that a rule has allowed, and that is reviewed like an open link. The rule then turns into `next`. */
  async function allowed(next: Rule<Entry>, first: Rule<Entry> = async () => true) {
    const state = { rule: first, asked: 0, interruptions: 0 };
    const rule: Rule<Entry> = (entry, now) => {
      state.asked++;
      return state.rule(entry, now);
    };
    const scene = decide(rule);
    await scene.gate.decide(peer(), { rule });
    state.rule = next;
    const reviews = scene.gate.onReview(() => {
      if (!scene.allows(peer()) || scene.gate.pending(peer(), { rule })) state.interruptions++;
    });
    return { ...scene, state, reviews, right: { rule } };
  }

  it("happens every 15 seconds, and only while the answer is used", async () => {
    const { world, state, reviews } = await allowed(async () => true);
    await world.run(61_000);
    reviews[Symbol.dispose]();
    await world.run(61_000);
    expect(state).toMatchObject({ asked: 5, interruptions: 0 });
  });

  it.each([reject, fail])(
    "leaves a bare yes for four to five minutes of errors (%#)",
    async (next) => {
      const { world, state, allows, reports } = await allowed(next);
      await world.run(270_000);
      expect(state.interruptions).toBe(0);
      await world.run(30_000);
      expect(allows(peer())).toBe(false);
      expect(reports[0]).toContain("return `{ until }` instead of `true`");
      state.rule = async () => true;
      await world.run(16_000);
      expect(allows(peer())).toBe(true);
    },
  );

  it.each([
    hang,
    () => Promise.reject(new MosaikError("NO_QUORUM", "down")),
    () => Promise.reject(new MosaikError("TIMEOUT", "slow")),
    () => Promise.reject(new DOMException("slow", "TimeoutError")),
    () =>
      Promise.reject(
        new TypeError("fetch failed", { cause: Object.assign(new Error(), { code: "ETIMEDOUT" }) }),
      ),
    () =>
      Promise.reject(
        new Error("the lookup has failed", { cause: new MosaikError("NO_QUORUM", "no majority") }),
      ),
  ])("never ends a yes with a timeout or a retryable error (%#)", async (outage) => {
    const { world, state } = await allowed(outage);
    // Nor does the outage use up the time for errors, or finish what one error has begun.
    for (const [next, ms] of [
      [outage, 600_000],
      [reject, 30_000],
      [outage, 600_000],
    ] as const) {
      state.rule = next;
      await world.run(ms);
    }
    expect(state.interruptions).toBe(0);
  });

  it("ends a bare yes although timeouts come between the errors", async () => {
    const { world, state, allows } = await allowed(reject);
    state.rule = () => (state.asked % 2 === 0 ? hang() : reject());
    await world.run(301_000);
    expect(allows(peer())).toBe(false);
  });

  it("counts the time of errors anew after each answer", async () => {
    const { world, state } = await allowed(reject);
    state.rule = async () => state.asked % 16 === 0 || reject();
    await world.run(900_000);
    expect(state.interruptions).toBe(0);
  });

  it("leaves an answer with `until` until then, however long it throws", async () => {
    const { world, state, allows } = await allowed(reject, async (_, now) => ({
      until: new Date(now + 900_000),
    }));
    await world.run(899_000);
    expect(state.interruptions).toBe(0);
    await world.run(1_000);
    expect(allows(peer())).toBe(false);
  });

  it("refuses a bare yes only for the right that needs an until, if two share a rule", async () => {
    const { gate, right, allows } = await allowed(async () => true);
    const strict = { ...right, needsUntil: true };
    expect([allows(peer()), await gate.decide(peer(), strict)]).toEqual([true, false]);
    expect(gate.explain(peer(), right)).toBeUndefined();
    expect(gate.explain(peer(), strict)).toMatch(/own store needs a distant `until`/);
  });

  it("ends a synchronous yes from a cache once the lookups have kept throwing, also if it needs an until", async () => {
    let isCached = true;
    const rule = () => isCached || Promise.reject(new Error("no such row"));
    const { world, gate } = decide(rule);
    const allows = () => gate.allows(peer(), { rule, needsUntil: true });
    gate.onReview(allows);
    expect(allows()).toBe(true);
    isCached = false;
    await world.run(200_000);
    expect(allows()).toBe(true);
    await world.run(100_000);
    expect(allows()).toBe(false);
  });

  it("does not interrupt a peer whose rule answers from a cache at first", async () => {
    const { world, state } = await allowed(
      async () => true,
      () => true,
    );
    await world.run(20_000);
    expect(state.interruptions).toBe(0);
  });

  it.each<Rule<Entry>>([
    async () => false,
    async () => undefined as never, // callers in JavaScript return anything
    () => Promise.reject(new MosaikError("VERIFICATION_FAILED", "revoked")),
  ])("ends the access with any kind of no (%#)", async (next) => {
    const { world, allows } = await allowed(next);
    await world.run(15_001);
    expect(allows(peer())).toBe(false);
  });

  it.each([
    { tickets: ["malformed"] },
    { tags: new Set(["admin"]) },
    { addresses: ["/memory/2"] },
    { learned: ["/memory/1"] },
    { partial: true },
    { version: { epoch: 2, sequence: 0 } },
    { fieldOfALaterRelease: 1 },
  ])("does not delay the question about a peer with %o, whose error refuses", async (changes) => {
    const { world, state, allows } = await allowed(hang);
    await world.run(16_000);
    state.rule = reject;
    allows(peer(1, changes));
    await world.run(1);
    expect(allows(peer(1, changes))).toBe(false);
  });

  it.each([hang, reject, fail])(
    "leaves the last answer if it fails for a peer that has changed only its offers (%#)",
    async (next) => {
      const { world, state, allows } = await allowed(next);
      for (let step = 1; step <= 30; step++) {
        const more = new Map([["topic", { count: 100, revision: step }]]);
        expect(allows(peer(step, { more, rttMs: step, estimatedRttMs: step }))).toBe(true);
        await world.run(1_000);
      }
      expect(state.interruptions).toBe(0);
    },
  );

  it("shows new offers to the rule as soon as it is free, and its no ends the access", async () => {
    const { world, state, allows } = await allowed(hang);
    await world.run(16_000);
    state.rule = async ({ offers }) => !offers.get("topic")?.has(1);
    allows(peer(1));
    expect(state.asked).toBe(2);
    await world.run(9_001);
    allows(peer(1));
    await world.run(1);
    expect(allows(peer(1))).toBe(false);
  });

  it("gives way to a first question if a refused peer changes its offers", async () => {
    const { gate, right } = await allowed(
      async () => true,
      async () => false,
    );
    expect(await gate.decide(peer(1), right)).toBe(true);
  });

  it("must have succeeded within a minute for a new link, whose refusal leaves the old link alone", async () => {
    const { world, gate, right } = await allowed(reject);
    const link = {};
    await world.run(59_000);
    expect(gate.allows(peer(), right, link)).toBe(true);
    await world.run(2_000);
    expect(await gate.decide(peer(), right, "new")).toBe(false);
    expect(await gate.decide(peer(), right, {})).toBe(false);
    expect(gate.allows(peer(), right, link)).toBe(true);
  });

  it("is not missed by a process that was paused", async () => {
    const { world, clock, state } = await allowed(reject);
    clock.pause();
    await world.run(600_000);
    clock.resume();
    await world.run(1_000);
    expect(state).toMatchObject({ asked: 2, interruptions: 0 });
  });

  it("is awaited by a new link if it is overdue", async () => {
    const { world, gate, right, reviews } = await allowed(async () => false);
    reviews[Symbol.dispose]();
    await world.run(20_000);
    expect(await gate.decide(peer(), right, "new")).toBe(false);
  });

  it("causes no review if it only confirms the answer", async () => {
    const { world, gate } = await allowed(async () => true);
    await world.run(1);
    let reviews = 0;
    gate.onReview(() => reviews++);
    await world.run(60_000);
    expect(reviews).toBe(120);
  });

  it("keeps its pace if its answers are over when they arrive", async () => {
    const { world, clock, state } = await allowed(hang);
    state.rule = async (_, now) => {
      await new Promise<void>((resolve) => void clock.after(20, resolve));
      return { until: new Date(now + 10) };
    };
    await world.run(70_000);
    // Each of the four renewals is followed by one first question.
    expect(state.asked).toBe(9);
  });

  it.each([false, { until: new Date(1) }])(
    "ends the access with %j after the timeout",
    async (no) => {
      const { world, clock, state, allows } = await allowed(hang);
      state.rule = () => new Promise((resolve) => void clock.after(11_000, () => resolve(no)));
      await world.run(26_001);
      expect(allows(peer())).toBe(false);
    },
  );

  it("ends the access at an earlier `until` that comes after the timeout", async () => {
    const { world, clock, state, allows } = await allowed(hang);
    const until = new Date(clock.now() + 27_000);
    state.rule = () => new Promise((resolve) => void clock.after(11_000, () => resolve({ until })));
    await world.run(26_999);
    expect(allows(peer())).toBe(true);
    await world.run(1);
    expect(allows(peer())).toBe(false);
  });

  it("is overtaken by a first question if it hangs until the answer ends", async () => {
    const brief: Rule<Entry> = async (_, now) => ({ until: new Date(now + 3_000) });
    const { world, state, allows } = await allowed(hang, brief);
    await world.run(2_000);
    state.rule = brief;
    await world.run(1_001);
    expect(allows(peer())).toBe(true);
  });

  it("gives way to a first question if the answer was not used", async () => {
    const { world, gate, right, reviews } = await allowed(async () => false);
    reviews[Symbol.dispose]();
    await world.run(25_500);
    expect(await gate.decide(peer(), right)).toBe(false);
  });
});

it("a synchronous `admit` keeps no refused peer in memory, and no peer that has left", () => {
  const watch = new RenewalWatch(undefined);
  const answers = new Answers({
    rule: ({ tickets }) => tickets.includes("valid"),
    clock: new World({ seed: 1 }).clock(),
    watch,
    keepsUnused: true,
    answered: () => {},
  });
  const ask = (name: string, ticket: string): PeerId => {
    const id = digest("test", name) as PeerId; // any digest will do here
    answers.about({ peer: id, networkId: networkId("test"), tickets: [ticket] }, silentLogger);
    return id;
  };
  expect.soft(answers.has(ask("stranger", "invalid"))).toBe(false);
  const visitor = ask("visitor", "valid");
  for (let reviews = 0; reviews < 50; reviews++) watch.tick();
  ask("next visitor", "valid");
  expect(answers.has(visitor)).toBe(false);
});
