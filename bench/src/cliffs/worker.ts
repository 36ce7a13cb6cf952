// A process of any case. It loads the test kit, the outbox and the machine only if its case needs them.
import { createNode, type Node } from "mosaik";
import type { Answers } from "../processes/calls.ts";
import { serveCalls } from "../processes/serve.ts";
import type { BankAnswers } from "./bank.ts";
import type { Calls, Place } from "./calls.ts";
import { missingKeys, openLoops, openStreams } from "./cpu-time.ts";
import { followers } from "./followers.ts";
import { ownCpuUs } from "./loads.ts";
import { checkNotes, deleteNote, fillNotes, keepWriting } from "./notes.ts";
import type { OutboxAnswers } from "./outbox.ts";

let node: Node;
let loop: Answers<Calls>["loop"];
let stream: Answers<Calls>["stream"];
let outbox: OutboxAnswers;
let bank: BankAnswers;
const writing = new AbortController();

function startNode(place: Place): Promise<Node> {
  const data = place.dir !== undefined && place.data !== false && { founders: 1 };
  return createNode({ listen: ["127.0.0.1:0"], mdns: false, ...place, ...data });
}

const answers: Answers<Calls> = {
  invoices: async (load) => (await import("./virtual-time.ts")).invoices(load),
  acknowledge: async () => (await import("./virtual-time.ts")).acknowledge(),
  failingSteps: async () => (await import("./virtual-time.ts")).failingSteps(),
  async join(place) {
    node = await startNode(place);
    return node.invite();
  },
  cpuUs: async () => ownCpuUs(),
  missingKeys: () => missingKeys(node),
  async openLoops() {
    loop = await openLoops(node);
  },
  loop: (load) => loop(load),
  async openStreams(place) {
    stream = openStreams(node, await startNode(place));
  },
  stream: () => stream(null),
  async openOutbox(config) {
    outbox = (await import("./outbox.ts")).openOutbox(node, config);
  },
  relay: () => outbox.relay(null),
  commit: (load) => outbox.commit(load),
  started: (count) => outbox.started(count),
  followers,
  fillNotes: (count) => fillNotes(node, count),
  checkNotes: (count) => checkNotes(node, count),
  deleteNote: (n) => deleteNote(node, n),
  keepWriting: () => keepWriting(node, writing.signal),
  stopWriting: async () => writing.abort(),
  async joinBank(options) {
    bank = await (await import("./bank.ts")).joinBank(node, options);
  },
  isLeader: () => bank.isLeader(null),
  openAccounts: (count) => bank.openAccounts(count),
  execute: (load) => bank.execute(load),
  total: () => bank.total(null),
};

serveCalls<Calls>(
  async () => answers,
  ["invoices", "acknowledge", "failingSteps", "followers", "join"],
);
