// A process of any case. It loads the machine only if its case needs it.
import { createNode, type Node, silentLogger } from "mosaik";
import type { Answers } from "../processes/calls.ts";
import { serveCalls } from "../processes/serve.ts";
import type { BankAnswers } from "./bank.ts";
import type { Calls, Place } from "./calls.ts";
import { ownCpuUs } from "./loads.ts";
import { checkNotes, deleteNote, fillNotes, keepWriting } from "./notes.ts";
import { startWebhooks, type WebhookAnswers } from "./webhooks.ts";

let node: Node;
let bank: BankAnswers;
let webhooks: WebhookAnswers;
const writing = new AbortController();

function startNode({ isSilent, ...place }: Place): Promise<Node> {
  const data = place.dir !== undefined && place.data !== false && { founders: 1 };
  const log = isSilent && { log: silentLogger };
  return createNode({ listen: ["127.0.0.1:0"], mdns: false, ...place, ...data, ...log });
}

const answers: Answers<Calls> = {
  async join(place) {
    node = await startNode(place);
    return node.invite();
  },
  cpuUs: async () => ownCpuUs(),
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
  async startWebhooks() {
    webhooks = await startWebhooks(node);
  },
  pileUp: (backlog) => webhooks.pileUp(backlog),
  deliver: (count) => webhooks.deliver(count),
};

serveCalls<Calls>(async () => answers, ["join"]);
