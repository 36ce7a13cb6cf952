import { outside, sleep } from "@mosaik/primitives/internal";
import { isCalm, type Process, type Simulation } from "@mosaik/simulator";
import { z } from "zod";
import { defineMap } from "../../../src/collections/map/map.ts";
import { reservationMs, turnLimits } from "../../../src/config.ts";

/** Only one node uses each of its keys. */
const Wallets = defineMap("contention-wallets", { schema: z.number() });

/** What a slow callback does in its first turn. */
const quirks = ["nothing", "nothing", "awaits a rival", "hangs", "throws"] as const;
const thrown = new Error("the callback has thrown");
const slowCount = 3;
const callbackMsMax = 900;
/** The losses before a turn, one for each of its two keys, for each older transaction and for its quirk, and the commit. */
const attemptsMax = turnLimits.losses + 2 + slowCount + 1 + 1;
/** A fast transaction waits for one turn, which ends by itself, and then needs a few round trips. */
const fastMsMax = 2 * (callbackMsMax + 200) + reservationMs + 500;

/**
 * Slow transactions on crossed keys, beside fast ones of the same node that go on until all slow ones have ended. In a
 * calm cluster, no slow one starves, and no fast one waits for longer than a turn.
 */
export class SlowOnes {
  readonly #sim: Simulation;
  #lastEpisode = 0;

  constructor(sim: Simulation) {
    this.#sim = sim;
  }

  /** @throws an error that a call has not asked for. */
  async episode(process: Process): Promise<void> {
    const episode = ++this.#lastEpisode;
    const keys = [`a${episode}`, `b${episode}`];
    let isOver = false;
    const slowOnes = Promise.allSettled(
      Array.from({ length: slowCount }, (_, at) =>
        this.#slow(process, at % 2 === 0 ? keys : keys.toReversed()),
      ),
    ).finally(() => {
      isOver = true;
    });
    const fastOnes = keys.map(async (key) => {
      while (!isOver) {
        const startedAt = this.#sim.now;
        await process.node.transaction((tx) => tx.open(Wallets).increment(key));
        const tookMs = this.#sim.now - startedAt;
        if (tookMs > fastMsMax && this.#isCalmSince(startedAt))
          this.#sim.violation(`a fast transaction has given way for ${tookMs} ms`);
        await sleep(process.clock, process.dice.between(100, 300));
      }
    });
    for (const result of [...(await Promise.allSettled(fastOnes)), ...(await slowOnes)])
      if (result.status === "rejected") throw result.reason;
  }

  async #slow({ node, dice, clock }: Process, keys: readonly string[]): Promise<void> {
    const [quirk, callbackMs] = [dice.pick(quirks), dice.between(450, callbackMsMax)];
    const startedAt = this.#sim.now;
    const stop = new AbortController();
    let attempts = 0;
    const committing = node.transaction(
      async (tx) => {
        if (++attempts > attemptsMax && this.#isCalmSince(startedAt)) {
          this.#sim.violation(`a slow transaction has needed ${attempts} attempts`);
          throw thrown;
        }
        for (const key of keys) await tx.open(Wallets).increment(key);
        await sleep(clock, callbackMs);
        if (attempts !== turnLimits.losses + 1) return;
        if (quirk === "throws") throw thrown;
        if (quirk === "awaits a rival")
          await outside(() => node.transaction((tx) => tx.open(Wallets).increment(`${keys[0]}`)));
        if (quirk !== "hangs") return;
        await sleep(clock, 2 * fastMsMax);
        stop.abort(thrown);
      },
      { signal: stop.signal, timeoutMs: 60_000 },
    );
    await committing.then(
      () => this.#sim.count("slowOnes"),
      (error: unknown) => {
        if (error !== thrown) throw error;
      },
    );
  }

  #isCalmSince(startedAt: number): boolean {
    return isCalm(this.#sim.faults, startedAt, this.#sim.now);
  }
}
