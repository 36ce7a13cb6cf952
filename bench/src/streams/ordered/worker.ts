import { EventEmitter, once } from "node:events";
import type { Answers } from "../../processes/calls.ts";
import { cpuUs } from "../../processes/clock.ts";
import { serveCalls } from "../../processes/serve.ts";
import type { Item, OrderedCalls, OrderedSide, Source, Stages } from "./calls.ts";

async function load(side: OrderedSide): Promise<Stages> {
  if (side === "ours") return (await import("./ours.ts")).ourStages;
  return (await import("./jetstream.ts")).jetStreamStages;
}

let source: Source | undefined;
let sent = 0;
let received = 0;
let fault: string | undefined;
const arrivals = new EventEmitter();

/** Notes a fault instead of throwing, which would only make the items come again. */
function take(items: readonly Item[]): void {
  for (const { id } of items) {
    if (id !== received) fault ??= `item ${id} arrived in place of item ${received}`;
    received++;
  }
  arrivals.emit("batch");
}

const answers: Answers<OrderedCalls> = {
  source: async (init) => {
    source = await (await load(init.side)).source(init);
    return source.address;
  },
  middle: async (init) => {
    await (await load(init.side)).middle(init, (item) => ({ ...item, cents: item.cents - 10 }));
    return null;
  },
  sink: async (init) => {
    await (await load(init.side)).sink(init, take);
    return null;
  },
  send: async ({ batches, size }) => {
    if (source === undefined) throw new Error("this stage is not the source");
    const nextItem = () => ({ id: sent++, account: "ann", cents: 100 });
    for (let batch = 0; batch < batches; batch++) {
      await source.send(Array.from({ length: size }, nextItem));
    }
    return null;
  },
  receive: async (total) => {
    while (received < total && fault === undefined) await once(arrivals, "batch");
    if (fault !== undefined) throw new Error(fault);
    return null;
  },
  settle: async () => {
    if (source === undefined) throw new Error("this stage is not the source");
    await source.settle();
    return null;
  },
  cpu: async () => cpuUs(),
};

serveCalls<OrderedCalls>(async () => answers, ["cpu"]);
