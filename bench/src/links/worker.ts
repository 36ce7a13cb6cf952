// One end of a stream of 10 kB items, with default options.
import { setTimeout as sleep } from "node:timers/promises";
import {
  type Consumer,
  createNode,
  defineFunction,
  defineStream,
  type Node,
  silentLogger,
} from "mosaik";
import type { Answers } from "../processes/calls.ts";
import { serveCalls } from "../processes/serve.ts";
import type { Calls } from "./calls.ts";

const Rows = defineStream<string>("rows");
/** Starts to send so many rows. */
const Send = defineFunction<number, void>("send");
const row = "x".repeat(10_000);
const options = { network: "links", mdns: false, log: silentLogger };

let reader: Node;
let consumer: Consumer<string>;

const answers: Answers<Calls> = {
  async serve({ listen, announce }) {
    const node = await createNode({ ...options, listen: [listen], announce: [announce] });
    const producer = node.streams.produce(Rows);
    const send = async (items: number): Promise<void> => {
      for (let sent = 0; sent < items; sent++) await producer.send(row);
    };
    node.functions.serve(Send, (items) => void send(items));
  },
  async join({ seed }) {
    reader = await createNode({ ...options, listen: [], seeds: [seed] });
    consumer = reader.streams.consume(Rows);
  },
  async read({ items }) {
    const beginMs = performance.now();
    let [received, slowestMs] = [0, 0];
    const keepCalling = async (): Promise<void> => {
      for (let wanted = items; received < items; wanted = 0) {
        const calledMs = performance.now();
        await reader.functions.call(Send, wanted);
        slowestMs = Math.max(slowestMs, performance.now() - calledMs);
        await sleep(100);
      }
    };
    const readAll = async (): Promise<number> => {
      for (; received < items; received++)
        await consumer.receive({ timeoutMs: Number.POSITIVE_INFINITY });
      return (1_000 * items) / (performance.now() - beginMs);
    };
    const [perSecond] = await Promise.all([readAll(), keepCalling()]);
    return { perSecond, slowestMs };
  },
};

serveCalls<Calls>(async () => answers, []);
