import { createNode, defineMap, defineQueue, type Node } from "mosaik";
import { z } from "zod";
import { concurrency, type NodePlace, pick, type Store } from "../calls.ts";

const steps = ["render", "send", "record"] as const;

/** The shape of every value, job and event. */
export const mailSchema = z.object({ to: z.string(), note: z.string(), sentAtMs: z.number() });
const Users = defineMap("users", { schema: mailSchema });
const Counters = defineMap("counters", { schema: z.number() });
const Invoices = defineMap("invoices", { schema: z.number() });
const Mails = defineQueue("mails", { schema: mailSchema });

/** The options of a job for each feature that a case measures. */
export const jobOptions = {
  ids: () => ({ id: crypto.randomUUID() }),
  keys: () => ({ key: `customer ${pick(10_000)}` }),
  oneKey: () => ({ key: "customer" }),
  priorities: () => ({ priority: pick(10) }),
  delays: () => ({ delayMs: 10 + pick(10) }),
  steps: () => undefined,
};

/** Starts a client or a data node on loopback. */
export async function join(place: NodePlace): Promise<Node> {
  const { network, seeds, data } = place;
  const admission = await admissionOf(place);
  return createNode({
    network,
    seeds,
    listen: ["127.0.0.1:0"],
    mdns: false,
    ...data,
    ...admission,
  });
}

async function admissionOf({ network, data, issuerKey }: NodePlace) {
  if (issuerKey === undefined) return undefined;
  const { issueTicket, jwtTickets } = await import("mosaik/tickets");
  // A ticket must name its holder. Signing with the node's own key tells us its peer id.
  const secretKey = crypto.getRandomValues(new Uint8Array(32));
  const { issuer: peer } = await issueTicket({ secretKey, network, peer: "any" });
  const { ticket, issuer } = await issueTicket({
    secretKey: Buffer.from(issuerKey, "hex"),
    network,
    peer,
    class: "join",
    grants: data
      ? ["keep:data"]
      : ["write:collection:users", "write:collection:counters", "manage:queue:mails"],
  });
  return {
    secretKey,
    tickets: [ticket],
    admit: jwtTickets({ issuer, class: "join" }),
    authorities: [issuer],
  };
}

/** Maps and a queue, through the public API with default options. */
export async function openOurs(node: Node): Promise<Store> {
  const users = await node.open(Users);
  const counters = await node.open(Counters);
  const queue = await node.open(Mails);
  return {
    set: (key, mail) => users.set(key, mail),
    setMany: (entries) => users.setMany(entries),
    get: (key) => users.get(key),
    swap: (one, other) =>
      node.transaction(async (tx) => {
        const view = tx.open(Users);
        const [first, second] = await Promise.all([view.get(one), view.get(other)]);
        if (!first || !second) throw new Error(`${one} or ${other} is missing`);
        await view.set(one, second);
        await view.set(other, first);
      }),
    increment: () => counters.increment("hits", 1),
    update: () => counters.update("hits", (hits) => hits + 1, { initial: 0 }),
    order: (key, mail) =>
      node.transaction(async (tx) => {
        await tx.open(Users).set(key, mail);
        const view = tx.open(Counters);
        // A baseline may be older than `incrementAtCommit`.
        await (view.incrementAtCommit === undefined
          ? view.increment("hits")
          : view.incrementAtCommit("hits"));
      }),
    invoice: (key) =>
      node.transaction(async (tx) => {
        const number = await tx.open(Counters).increment("hits", 1);
        await tx.open(Invoices).set(key, number);
      }),
    add: (mail, feature) => queue.add(mail, feature && jobOptions[feature]()),
    addMany: (mails) => queue.addMany(mails.map((value) => ({ value }))),
    work: (onStart, feature) =>
      queue.work(
        async (mail, run) => {
          onStart(mail);
          if (feature !== "steps") return;
          for (const step of steps) await run.step(step, () => mail.to);
        },
        { steps, concurrency },
      ),
    async unfinishedJobs() {
      const { waiting, delayed, running, failed } = await queue.counts();
      if (failed > 0) throw new Error(`${failed} jobs have failed`);
      return waiting + delayed + running;
    },
  };
}
