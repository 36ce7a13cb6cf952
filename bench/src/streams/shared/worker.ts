import { EventEmitter, once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import type { Answers } from "../../processes/calls.ts";
import { cpuUs, nowUs } from "../../processes/clock.ts";
import { serveCalls } from "../../processes/serve.ts";
import type { Item, Send, SharedCalls, SharedSide, System, Timing } from "./calls.ts";

async function load(side: SharedSide): Promise<System> {
  if (side === "ours") return (await import("./ours.ts")).ourSystem;
  const { queueGroupSystem, jetStreamSystem } = await import("./nats.ts");
  return side === "nats" ? queueGroupSystem : jetStreamSystem;
}

const producers: Send[] = [];
let sent = 0;
const handled = new Set<number>();
const timings: Timing[] = [];
let fault: string | undefined;
const progress = new EventEmitter();

/** Notes a fault instead of throwing, which would only make the items come again. */
async function handle(items: readonly Item[]): Promise<void> {
  const begunUs = nowUs();
  const handlerMs = items[0]?.handlerMs ?? 0;
  if (handlerMs > 0) await sleep(handlerMs);
  const doneUs = nowUs();
  for (const { id, sentUs } of items) {
    if (handled.has(id)) fault ??= `item ${id} was handled twice`;
    handled.add(id);
    timings.push({ waitMs: (begunUs - sentUs) / 1_000, doneMs: (doneUs - sentUs) / 1_000 });
  }
  progress.emit("batch");
}

const answers: Answers<SharedCalls> = {
  workers: async (init) => (await load(init.side)).startWorkers(init, handle),
  producers: async (init) => {
    const system = await load(init.side);
    const starts = Array.from({ length: init.producers }, () => system.startProducer(init));
    producers.push(...(await Promise.all(starts)));
    return null;
  },
  send: async (plan) => {
    const startMs = performance.now();
    const sends: Promise<unknown>[] = [];
    for (const { atMs, producer, handlerMs } of plan) {
      const earlyMs = startMs + atMs - performance.now();
      if (earlyMs > 0) await sleep(earlyMs);
      const send = producers[producer];
      if (send === undefined) throw new Error(`there is no producer ${producer}`);
      // No send waits for another, so a slow system does not lower its own load.
      sends.push(send({ id: sent++, sentUs: nowUs(), handlerMs }));
    }
    await Promise.all(sends);
    return null;
  },
  receive: async (count) => {
    while (timings.length < count && fault === undefined) await once(progress, "batch");
    if (fault !== undefined) throw new Error(fault);
    return timings.splice(0);
  },
  cpu: async () => cpuUs(),
};

serveCalls<SharedCalls>(async () => answers, ["cpu"]);
