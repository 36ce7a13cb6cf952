/** @module-tag slow */

import { AsyncLocalStorage } from "node:async_hooks";
import { isMosaikError, type Random } from "@mosaik/primitives";
import { sample } from "@mosaik/primitives/internal";
import { describe, expect, inject, it } from "vitest";
import { type CallContext, defineFunction, itemsOf, type ServedFunction } from "../../src/index.ts";
import { type Cluster, inCluster, type Node } from "../cluster.ts";

const Charge = defineFunction<number, unknown>("charge");
const Look = defineFunction<number, unknown>("look", { idempotent: true });
const Search = defineFunction<number, AsyncIterable<number>>("search", {
  output: itemsOf<number>(),
});

const tenant = new AsyncLocalStorage<string>();
/** Far longer than any series of pauses in the story. */
const patientMs = 120_000;
const pauseMaxMs = 15_000;

/** The record of one call. Times are those of the world, which no node can see. */
interface Account {
  readonly kind: "charge" | "look" | "search";
  readonly timeoutMs: number;
  readonly deadline: number;
  runs: number;
}

/** Callers and badly behaved handlers, whose processes block. Collects every breach of a guarantee. */
class Story {
  readonly breaches = new Set<string>();
  readonly accounts: Account[] = [];
  answered = 0;
  readonly #cluster: Cluster;
  readonly #random: Random;
  /** False if processes only pause. Then nothing excuses a lost call. */
  readonly #hasFaults: boolean;
  readonly #nodes: Node[] = [];
  readonly #searches = new Map<Node, ServedFunction>();
  readonly #blocked = new Map<Node, Promise<void>>();

  constructor(cluster: Cluster, hasFaults: boolean) {
    this.#cluster = cluster;
    this.#random = cluster.world.random("story");
    this.#hasFaults = hasFaults;
  }

  get #now(): number {
    return this.#cluster.world.elapsedMs;
  }

  async startCaller(): Promise<Node> {
    const node = await this.#cluster.node({ skewMs: this.#random.next() * 20_000 });
    this.#nodes.push(node);
    return node;
  }

  /** Starts a node whose handlers block, leave a context behind, and ignore their signal. */
  async startHandler(): Promise<void> {
    const node = await this.startCaller();
    const answer = (number: number, context: CallContext): unknown => {
      this.#started(number, context);
      const value = JSON.parse(`{ "then": ${number} }`);
      const dice = this.#random.next();
      if (dice < 0.01) return this.#block(node).then(() => value);
      return dice < 0.3 ? this.#cluster.sleep(dice * 1_000).then(() => value) : value;
    };
    node.functions.serve(Charge, answer);
    node.functions.serve(Look, answer);
    async function* firstMatchOnly(number: number): AsyncGenerator<number> {
      yield number;
      await new Promise(() => {});
    }
    const served = node.functions.serve(Search, (number, context) => {
      this.#started(number, context);
      return firstMatchOnly(number);
    });
    this.#searches.set(node, served);
  }

  #started(number: number, { remainingMs }: CallContext): void {
    const account = this.accounts[number];
    if (account === undefined) throw new Error(`there is no call ${number}`);
    const leftMs = account.deadline - this.#now;
    if (++account.runs > 1 && account.kind !== "look") this.breaches.add("a call ran twice");
    if (leftMs < 0) this.breaches.add("a call started after its deadline");
    if (remainingMs > leftMs + 0.001) this.breaches.add("remainingMs promised too much");
    if (tenant.getStore() !== undefined) this.breaches.add("a handler inherited a context");
    tenant.enterWith(`the handler of call ${number}`);
  }

  #block(node: Node): Promise<void> {
    const blocked =
      this.#blocked.get(node) ??
      this.#cluster
        .block(node, this.#random.next() * pauseMaxMs)
        .then(() => void this.#blocked.delete(node));
    this.#blocked.set(node, blocked);
    return blocked;
  }

  /** Blocks callers and handlers; with faults, also cuts nodes off and kills handlers. */
  async harm(rounds: number): Promise<void> {
    for (let round = 0; round < rounds; round++) {
      const [victim] = sample(this.#random, this.#nodes, 1);
      if (victim === undefined) return;
      const dice = this.#hasFaults ? this.#random.next() : 0;
      if (dice < 0.4) await this.#block(victim);
      else if (dice < 0.7 || !this.#searches.has(victim)) {
        using _ = this.#cluster.memory.partition([victim.peer]);
        await this.#cluster.sleep(this.#random.next() * pauseMaxMs);
      } else {
        while (this.#blocked.has(victim)) await this.#blocked.get(victim);
        this.#nodes.splice(this.#nodes.indexOf(victim), 1);
        this.#searches.delete(victim);
        this.#cluster.kill(victim);
        await this.startHandler();
      }
      await this.#cluster.sleep(this.#random.next() * 4_000);
    }
  }

  /** Makes calls in bursts, each in a context of its own, until told to stop. */
  async call(caller: Node, isOver: () => boolean): Promise<void> {
    const pending: Promise<void>[] = [];
    while (!isOver()) {
      await this.#blocked.get(caller);
      for (let left = this.#random.next() * 12; left > 0; left--) {
        const name = `call ${this.accounts.length}`;
        pending.push(
          tenant.run(name, async () => {
            await this.#callOnce(caller);
            if (tenant.getStore() !== name) this.breaches.add("a caller lost its context");
          }),
        );
      }
      await this.#cluster.sleep(this.#random.next() * 2_000);
    }
    await Promise.all(pending);
  }

  async #callOnce(caller: Node): Promise<void> {
    const [kind = "charge"] = sample(this.#random, ["charge", "look", "search"] as const, 1);
    const timeoutMs = this.#random.next() < 0.5 ? patientMs : 20 + this.#random.next() * 8_000;
    const account: Account = { kind, timeoutMs, deadline: this.#now + timeoutMs, runs: 0 };
    const number = this.accounts.push(account) - 1;
    try {
      const answer = await this.#answerOf(caller, account, number);
      if (answer === number) this.answered++;
      else this.breaches.add("a call got a wrong answer");
    } catch (error) {
      if (isMosaikError(error, "UNAVAILABLE")) {
        if (account.runs > 0) this.breaches.add("a call ran, although its error denies it");
      } else if (!isMosaikError(error, "UNKNOWN_OUTCOME")) this.breaches.add(`${error}`);
      else if (!this.#hasFaults && (timeoutMs === patientMs || this.#now < account.deadline - 5)) {
        this.breaches.add("a pause lost a call");
      }
    }
  }

  async #answerOf(
    { functions }: Node,
    { kind, timeoutMs }: Account,
    number: number,
  ): Promise<unknown> {
    if (kind === "search") {
      for await (const item of await functions.call(Search, number, { timeoutMs })) return item;
      return undefined;
    }
    const answer = await functions.call(kind === "look" ? Look : Charge, number, { timeoutMs });
    return Reflect.get(Object(answer), "then");
  }

  /** Waits until everything that was held up has arrived, and checks that nothing is left. */
  async settle(): Promise<void> {
    await this.#cluster.sleep(2 * pauseMaxMs);
    for (const { running } of this.#searches.values()) {
      if (running > 0) this.breaches.add("an abandoned call kept its slot");
    }
    const isKnownToAll = (node: Node): boolean =>
      node.discovery.catalog.value.peers.size === this.#nodes.length - 1;
    if (!this.#nodes.every(isKnownToAll))
      this.breaches.add("the nodes did not find each other again");
  }
}

describe.each([
  ["processes pause", false],
  ["processes pause and die, and the network fails", true],
])("handlers run cleanly while %s", (_, hasFaults) => {
  for (const seed of [1, 2, 3].slice(0, inject("seedsMax"))) {
    it(`seed ${seed}`, () =>
      inCluster(
        async (cluster) => {
          const story = new Story(cluster, hasFaults);
          const callers = [await story.startCaller(), await story.startCaller()];
          for (let count = 0; count < 3; count++) await story.startHandler();
          cluster.memory.change({ split: 0.2, connectionLoss: hasFaults ? 0.001 : 0 });
          let isOver = false;
          const calls = callers.map((caller) => story.call(caller, () => isOver));
          await story.harm(10);
          isOver = true;
          cluster.memory.change({ connectionLoss: 0 });
          await Promise.all(calls);
          await story.settle();
          expect([...story.breaches]).toEqual([]);
          expect(story.answered).toBeGreaterThan(story.accounts.length / 2);
        },
        { seed, latencyMs: [1, 30] },
      ));
  }
});
