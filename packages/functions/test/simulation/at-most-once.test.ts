/** @module-tag slow */

import { isMosaikError, type Random } from "@mosaik/primitives";
import { describe, expect, inject, it } from "vitest";
import { type AnyFunction, defineFunction } from "../../src/define-function.ts";
import { type Cluster, inCluster, type Node } from "../cluster.ts";

const Charge = defineFunction<number, number>("charge");
const Look = defineFunction<number, number>("look", { idempotent: true });
const handlersMax = 4;

/** The record of one call. */
interface Account {
  readonly definition: AnyFunction;
  runs: number;
  /** `ok`, or the code of the error. */
  outcome?: string;
  lateMs?: number;
}

/** Handlers that come and go, callers, and an account of each call. */
class Story {
  readonly accounts: Account[] = [];
  readonly #cluster: Cluster;
  readonly #random: Random;
  readonly #handlers: Node[] = [];
  /** The node whose handlers always throw. */
  #failing: Node | undefined;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#random = cluster.world.random("story");
  }

  /** Starts a node that serves both functions: slowly, with errors, and with a limit. */
  async startHandler(): Promise<void> {
    const node = await this.#cluster.node({ options: { tuning: { closeTimeoutMs: 500 } } });
    const slowness = this.#random.next() * 200;
    for (const definition of [Charge, Look]) {
      const run = async (call: number): Promise<number> => {
        const account = this.accounts[call];
        if (account !== undefined) account.runs++;
        if (node === this.#failing) throw new Error("the database refuses connections");
        if (this.#random.next() < 0.3) await this.#cluster.sleep(this.#random.next() * slowness);
        if (this.#random.next() < 0.02) throw new Error("broken");
        return call;
      };
      node.functions.serve(definition, run, { maxConcurrent: 8 });
    }
    this.#handlers.push(node);
  }

  /** Harms the handlers and the network for a while. */
  async harm(callers: readonly Node[], rounds: number): Promise<void> {
    const { memory } = this.#cluster;
    for (let round = 0; round < rounds; round++) {
      const [victim] = this.#handlers;
      // One node fails for three rounds, beside the other harm, and then none does for two.
      if (round % 5 === 0) this.#failing = undefined;
      if (round % 5 === 2) this.#failing = this.#handlers.at(-1);
      const dice = this.#random.next();
      if (victim !== undefined && dice < 0.25) {
        this.#handlers.shift();
        this.#cluster.kill(victim);
      } else if (victim !== undefined && dice < 0.5) {
        this.#handlers.shift();
        void victim.close();
      } else if (victim !== undefined && dice < 0.75) {
        const caller = callers[Math.floor(this.#random.next() * callers.length)];
        const stall = memory.stall(victim.peer, caller?.peer ?? victim.peer);
        await this.#cluster.sleep(this.#random.next() * 7_000);
        stall[Symbol.dispose]();
      } else if (victim !== undefined) {
        const partition = memory.partition([victim.peer]);
        await this.#cluster.sleep(this.#random.next() * 7_000);
        partition[Symbol.dispose]();
      }
      if (this.#handlers.length < handlersMax) await this.startHandler();
      await this.#cluster.sleep(this.#random.next() * 1_000);
    }
  }

  /** Makes calls until told to stop. */
  async call(caller: Node, isOver: () => boolean): Promise<void> {
    const pending: Promise<void>[] = [];
    while (!isOver()) {
      pending.push(this.#callOnce(caller));
      await this.#cluster.sleep(this.#random.next() * 40);
    }
    await Promise.all(pending);
  }

  async #callOnce(caller: Node): Promise<void> {
    const definition = this.#random.next() < 0.7 ? Charge : Look;
    const account: Account = { definition, runs: 0 };
    const number = this.accounts.push(account) - 1;
    const timeoutMs = 100 + this.#random.next() * 8_000;
    const startedAt = caller.clock.monotonic();
    try {
      const answer = await caller.functions.call(definition, number, { timeoutMs });
      account.outcome = answer === number ? "ok" : `the answer of call ${answer}`;
    } catch (error) {
      account.outcome = isMosaikError(error) ? error.code : String(error);
    }
    account.lateMs = caller.clock.monotonic() - startedAt - timeoutMs;
  }
}

/** The rule that an account breaks, if it does. */
function faultOf({ definition, runs, outcome = "none", lateMs = 0 }: Account): string | undefined {
  if (lateMs > 1) return `settled ${lateMs} ms after its deadline`;
  if (runs > 1 && !definition.idempotent) return `ran ${runs} times: ${outcome}`;
  switch (outcome) {
    case "ok":
    case "HANDLER_FAILED":
      return runs === 0 ? `${outcome}, but never ran` : undefined;
    case "UNAVAILABLE":
      return runs > 0 ? "ran, although its error denies it" : undefined;
    case "UNKNOWN_OUTCOME":
      return undefined;
    default:
      return outcome;
  }
}

describe("no call runs twice unless it is idempotent, and each is settled by its deadline", () => {
  for (const seed of [3, 4, 1, 2].slice(0, inject("seedsMax"))) {
    it(`whatever happens to handlers and network (seed ${seed})`, () =>
      inCluster(
        async (cluster) => {
          const story = new Story(cluster);
          const callers = [await cluster.node(), await cluster.node()];
          await story.startHandler();
          await story.startHandler();
          cluster.memory.change({ connectionLoss: 0.001, connectFailure: 0.1, split: 0.2 });
          let isOver = false;
          const calls = callers.map((caller) => story.call(caller, () => isOver));
          await story.harm(callers, 15);
          isOver = true;
          await Promise.all(calls);
          cluster.memory.change({ connectionLoss: 0, connectFailure: 0 });
          cluster.memory.heal();
          await cluster.sleep(5_000); // what was held on its way arrives
          expect(story.accounts.map(faultOf).filter((fault) => fault !== undefined)).toEqual([]);
          const answered = story.accounts.filter(({ outcome }) => outcome === "ok").length;
          expect(answered).toBeGreaterThan(story.accounts.length / 2);
        },
        { seed, latencyMs: [1, 30] },
      ));
  }
});

describe("a patient idempotent call is answered unless its only handler dies or falls silent twice", () => {
  for (const seed of [1, 2, 3, 4].slice(0, inject("seedsMax"))) {
    it(`and however many impatient calls time out (seed ${seed})`, () =>
      inCluster(
        async (cluster) => {
          const random = cluster.world.random("story");
          const startHandler = async (): Promise<Node> => {
            const node = await cluster.node({ options: { tuning: { closeTimeoutMs: 100 } } });
            node.functions.serve(Look, async (call) => {
              await cluster.sleep(500 + random.next() * 1_000);
              return call;
            });
            return node;
          };
          const caller = await cluster.node();
          const look = (call: number, timeoutMs: number) =>
            caller.functions.call(Look, call, { timeoutMs }).catch(String);
          let handler = await startHandler();
          const answers: Promise<number | string>[] = [];
          /** How often a handler has died or fallen silent so far. */
          let casualties = 0;
          const lookPatiently = async (call: number): Promise<number | string> => {
            const before = casualties;
            const answer = await look(call, 60_000);
            const isExcused = casualties - before >= 2 && /its input may crash/.test(`${answer}`);
            return isExcused ? call : answer;
          };
          for (const fault of ["kill", "timeouts", "close", "block", "partition", "kill"]) {
            await look(0, 60_000);
            for (let count = 0; count < 20; count++) answers.push(lookPatiently(answers.length));
            await cluster.sleep(100 + random.next() * 300);
            if (fault !== "timeouts" && fault !== "close") casualties++;
            if (fault === "timeouts") {
              await Promise.all(Array.from({ length: 10 }, () => look(0, 30)));
              answers.push(lookPatiently(answers.length));
            } else if (fault === "block") {
              await cluster.block(handler, 9_000);
            } else if (fault === "partition") {
              using _ = cluster.memory.partition([handler.peer]);
              await cluster.sleep(9_000);
            } else {
              if (fault === "kill") cluster.kill(handler);
              else await handler.close();
              await cluster.sleep(random.next() * 5_000);
              handler = await startHandler();
            }
          }
          expect(await Promise.all(answers)).toEqual(answers.map((_, call) => call));
        },
        { seed, latencyMs: [1, 30] },
      ));
  }
});
