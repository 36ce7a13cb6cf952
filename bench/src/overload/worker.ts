import { setTimeout as sleep } from "node:timers/promises";
import {
  createNode,
  defineFunction,
  defineMachine,
  isMosaikError,
  type Node,
  parseGroupKey,
  silentLogger,
} from "mosaik";
import type { Answers } from "../processes/calls.ts";
import { serveCalls } from "../processes/serve.ts";
import { type Calls, capacity, type Phase, type Setup, type Tally } from "./calls.ts";

type Send = () => Promise<unknown>;

const workMs = 1_000 / capacity;
const poolSize = 5;
const cell = new Int32Array(new SharedArrayBuffer(4));
const senders: Send[] = [];
let answered = 0;

const Work = defineFunction("work");
const Book = defineMachine("book", {
  initial: () => ({ orders: 0 }),
  apply: {
    match(state) {
      block(workMs);
      return ++state.orders;
    },
  },
});

function block(ms: number): void {
  Atomics.wait(cell, 0, 0, ms);
}

/** Blocks in a later turn of the event loop than the turn that started its call, as after a query. */
async function blockAfterAwait(): Promise<void> {
  await sleep(1);
  block(workMs);
}

/** A pool that does not drop the work of callers who have given up. */
function createPool(): () => Promise<void> {
  const connections = Array.from({ length: poolSize }, () => Promise.resolve());
  return () => {
    const query = Promise.resolve(connections.shift()).then(() => sleep(poolSize * workMs));
    connections.push(query);
    return query;
  };
}

function startNode({ secret, seeds }: Setup): Promise<Node> {
  const listen = ["127.0.0.1:0"];
  return createNode({
    network: "bench",
    secret,
    seeds,
    listen,
    data: false,
    mdns: false,
    log: silentLogger,
  });
}

async function createSender(setup: Setup): Promise<Send> {
  const node = await startNode(setup);
  if (setup.target !== "group") return () => node.functions.call(Work);
  const book = await node.groups.join(Book, { key: parseGroupKey(setup.groupKey) });
  await book.when.online();
  return () => book.execute("match");
}

async function request(send: Send, tally: Tally): Promise<void> {
  tally.begun++;
  for (const backoffMs of [500, 1_000, 0]) {
    try {
      await send();
      tally.succeeded++;
      answered++;
      return;
    } catch (error) {
      if (!isMosaikError(error)) throw error;
      if (error.code === "UNKNOWN_OUTCOME") tally.unknown++;
      await sleep(backoffMs);
    }
  }
}

/** Begins requests on schedule, whether or not the earlier requests have ended. */
async function runPhase({ load, seconds }: Phase): Promise<Tally> {
  const tally = { begun: 0, succeeded: 0, unknown: 0, answered: 0 };
  const perSecond = load * capacity;
  const startMs = performance.now();
  answered = 0;
  while (tally.begun < perSecond * seconds) {
    const send = senders[tally.begun % senders.length];
    if (send === undefined) throw new Error("no calling node was added");
    void request(send, tally);
    const waitMs = startMs + (1_000 * tally.begun) / perSecond - performance.now();
    if (waitMs > 0) await sleep(waitMs);
  }
  tally.answered = answered;
  return tally;
}

const answers: Answers<Calls> = {
  async serve(setup) {
    const node = await startNode(setup);
    if (setup.target === "group") {
      const key = parseGroupKey(setup.groupKey);
      await node.groups.join(Book, { key, founders: 1, storage: "memory" });
    } else if (setup.target === "blocking") node.functions.serve(Work, () => block(workMs));
    else if (setup.target === "awaiting") node.functions.serve(Work, blockAfterAwait);
    else node.functions.serve(Work, createPool(), { maxConcurrent: 2 * capacity });
    return node.invite();
  },
  async addCaller(setup) {
    const send = await createSender(setup);
    await send();
    senders.push(send);
    return null;
  },
  async offer(phases) {
    const tallies: Tally[] = [];
    for (const phase of phases) tallies.push(await runPhase(phase));
    return tallies;
  },
};

serveCalls<Calls>(async () => answers, ["serve", "offer"]);
