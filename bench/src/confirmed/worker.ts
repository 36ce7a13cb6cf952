import { randomBytes } from "node:crypto";
import { keepPending } from "../keep-pending.ts";
import type { Answers } from "../processes/calls.ts";
import { serveCalls } from "../processes/serve.ts";
import { quantile } from "../statistics.ts";
import { type Calls, type ConfirmingProducer, itemBytes } from "./calls.ts";

const item = randomBytes(itemBytes);
let producer: ConfirmingProducer | undefined;
let keeper: { stored(): number } | undefined;

const answers: Answers<Calls> = {
  keep: async ({ directory }) => {
    const opened = await (await import("./sides/ours.ts")).openKeeper(directory);
    keeper = opened;
    return opened.address;
  },
  open: async ({ side, address }) => {
    producer =
      side === "ours"
        ? await (await import("./sides/ours.ts")).openOurs(address)
        : await (await import("./sides/nats.ts")).openNats(address);
    return null;
  },
  load: async ({ pending, ms }) => {
    if (producer === undefined) throw new Error("the producer is not open");
    const { send } = producer;
    const { seconds, timesUs } = await keepPending(pending, ms, () => send(item));
    const items = timesUs.length;
    const [p50us, p99us] = [quantile(timesUs, 0.5), quantile(timesUs, 0.99)];
    return { itemsPerSecond: items / seconds, p50us, p99us, items };
  },
  stored: async () => keeper?.stored() ?? (await producer?.stored?.()) ?? 0,
};

serveCalls<Calls>(async () => answers, ["load", "keep"]);
