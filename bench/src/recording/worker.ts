// A data node, a producer, a recorder or a reader. It loads only the library of its own side.
import type { Node } from "mosaik";
import type { Answers } from "../processes/calls.ts";
import { serveCalls } from "../processes/serve.ts";
import type { Calls, Client } from "./calls.ts";
import { checkQuote } from "./quotes.ts";

let node: Node | undefined;
let client: Client | undefined;

function openedClient(): Client {
  if (client === undefined) throw new Error("this process has not connected yet");
  return client;
}

const answers: Answers<Calls> = {
  async join(place) {
    const { join, createClient } = await import("./sides/ours.ts");
    node = await join(place);
    client = createClient(node);
    return node.invite();
  },
  async record() {
    if (node === undefined) throw new Error("this process has no node");
    await (await import("./sides/ours.ts")).record(node);
    return null;
  },
  async createJetStream({ port, replicas }) {
    return (await import("./sides/jetstream.ts")).createStream(port, replicas);
  },
  async connectToJetStream({ port, isAtomic }) {
    client = await (await import("./sides/jetstream.ts")).connectClient(port, isAtomic);
    return null;
  },
  async send(quotes) {
    await openedClient().send(quotes);
    return null;
  },
  async waitForEvents(count) {
    await openedClient().waitForEvents(count);
    return null;
  },
  async replay({ count, size }) {
    let read = 0;
    await openedClient().replay((quote) => checkQuote(quote, read++, size));
    if (read !== count) throw new Error(`the replay had ${read} events instead of ${count}`);
    return null;
  },
  async close() {
    await openedClient().close();
    return null;
  },
};

serveCalls<Calls>(async () => answers, ["send", "waitForEvents", "replay"]);
