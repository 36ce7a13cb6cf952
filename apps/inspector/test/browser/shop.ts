// A small shop: a data node, two workers and a web server. Its argument is the peer id of its authority. It writes a
// line with its address. Then it reads commands such as `order order-7`, and answers each with a line when it is done.

import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import {
  createLogger,
  createNode,
  defineEventLog,
  defineQueue,
  defineSignal,
  type JobRun,
  PermanentError,
} from "mosaik";
import { z } from "zod";

const Order = z.object({
  customer: z.object({ name: z.string(), email: z.string() }),
  items: z.map(z.string(), z.number()),
  cents: z.bigint(),
  card: z.string(),
  placedAt: z.date(),
});
const Orders = defineQueue("orders", { schema: Order });
const Labels = defineQueue("labels", { schema: z.string(), result: z.string() });
const Mails = defineQueue("mails", {
  schema: z.object({ to: z.string(), template: z.string() }),
  retry: { attempts: 3, backoffMs: 50 },
});
const Webhooks = defineQueue("webhooks", { schema: z.string(), retry: { backoffMs: 600_000 } });
const Imports = defineQueue("imports", { schema: z.unknown(), retry: { attempts: 1 } });
const Payments = defineEventLog("payments", { schema: z.number() });
const Approval = defineSignal("approval", { schema: z.boolean() });

/** The services that are down. The command `fix` brings one back. */
const broken = new Set(["smtp", "catalog", "ledger", "carrier"]);

/** Returns the error of a request that nobody answers. */
function post(address: string): Error {
  return new TypeError("fetch failed", { cause: new Error(`connect ECONNREFUSED ${address}`) });
}

async function chargeCard({ card, cents }: z.infer<typeof Order>, run: JobRun) {
  run.log(`charging ${cents} cents to the card ending in ${card}`);
  await sleep(200);
  if (card !== "0002") return { receipt: "R-4815", cents };
  run.log("the gateway did not answer");
  throw new Error("the card could not be charged", { cause: post("10.0.4.12:443") });
}

async function fulfil(
  order: z.infer<typeof Order>,
  run: JobRun<"reserve" | "charge" | "mail" | "cooling-off" | "label" | "approval" | "ship">,
): Promise<void> {
  await run.step("reserve", () => sleep(150, { warehouse: "Leipzig" }), {
    compensate: () => sleep(200),
  });
  await run.step("charge", () => chargeCard(order, run), {
    retry: { attempts: 3, backoffMs: 100 },
    compensate: () => sleep(300),
  });
  const mail = () => Promise.reject(new Error("the mailbox is full"));
  await run.step("mail", mail, { retry: { attempts: 2, backoffMs: 400 } }).catch(() => {});
  await run.sleep("cooling-off", 1_000);
  await run.waitForChild(
    await run.startChild("label", Labels, [...order.items.keys()].join(" and ")),
  );
  const approval = await run.waitForSignal(Approval, { timeoutMs: 86_400_000 });
  if (approval.timedOut || !approval.value) throw new PermanentError("the order was not approved");
  await run.step("ship", () => sleep(200, "parcel 42"));
}

function sendMail({ to, template }: { to: string; template: string }, run: JobRun): void {
  run.log(`sending ${template} to ${to}`);
  if (template === "recipt") throw new PermanentError('there is no template "recipt"');
  if (to.endsWith(".org") && broken.has("smtp"))
    throw new Error("the mail was not sent", { cause: post("10.0.7.3:587") });
}

function importRow(row: unknown, run: JobRun): void {
  if (typeof row === "number") {
    if (!broken.has("catalog") && row % 10 !== 0) return;
    throw row % 10 === 0 ? new RangeError(`row ${row} has no price`) : post("10.0.9.1:5432");
  }
  run.log(row);
  throw new Error(String(row).slice(0, 200), { cause: new Error(String(row).slice(0, 200)) });
}

// The shop may begin some minutes in the past. The command `minute` then skips a minute, so that its charts fill quickly.
let minutesBehind = Number(process.env["SHOP_MINUTES_BEHIND"] ?? 0);
const realNow = Date.now;
Date.now = () => realNow() - minutesBehind * 60_000;

const network = {
  log: createLogger(() => {}),
  network: "shop",
  listen: ["127.0.0.1:0"],
  authorities: process.argv.slice(2),
};
const dataNode = await createNode({ ...network, tags: ["data", "name=data-1"], data: "memory" });
const join = (role: string, name: string) =>
  createNode({ ...network, tags: [role, `name=${name}`], seeds: dataNode.addresses, data: false });

for (const name of ["worker-1", "worker-2"]) {
  const node = await join("worker", name);
  (await node.open(Orders)).work(fulfil, {
    steps: ["reserve", "charge", "mail", "cooling-off", "label", "approval", "ship"],
    concurrency: 4,
  });
  (await node.open(Mails)).work(sendMail, { concurrency: 8 });
  (await node.open(Imports)).work(importRow, { concurrency: 256 });
  (await node.open(Labels)).work(
    async (items, run) => {
      await run.step("weigh", () => run.log("weighing"));
      await run.step("book", () => {
        if (items === "anvil" && broken.has("carrier"))
          throw new PermanentError("no carrier takes 80 kg");
      });
      return sleep(600, `a label for the ${items}`);
    },
    { steps: ["weigh", "book"] },
  );
  (await node.open(Webhooks)).work((url) => {
    if (url.includes("partner")) throw new Error(`${url} answered 503 Service Unavailable`);
  });
  const book = (cents: number): void => {
    if (cents < 0 && broken.has("ledger")) throw new PermanentError("the ledger takes no refunds");
  };
  (await node.open(Payments)).work("ledger", book);
}

const web = await join("web", "web-1");
const orders = await web.open(Orders);
const mails = await web.open(Mails);
const imports = await web.open(Imports);
const webhooks = await web.open(Webhooks);
const payments = await web.open(Payments);
await mails.schedule(
  "digest",
  "0 7 * * *",
  { to: "team@example.com", template: "digest" },
  { timeZone: "Europe/Berlin" },
);

let mailCount = 0;

function addMails(count: number, domain: string, template: string) {
  return mails.addMany(
    Array.from({ length: count }, () => {
      mailCount += 1;
      return {
        id: `${template}-${mailCount}`,
        value: { to: `customer${mailCount}@${domain}`, template },
      };
    }),
  );
}

const commands: Record<string, (...words: string[]) => unknown> = {
  order: (id = "", card = "4242", item = "lamp") => {
    const customer = { name: "Ann Weber", email: "ann@example.com" };
    const order = {
      customer,
      items: new Map([[item, 1]]),
      cents: 4_900n,
      card,
      placedAt: new Date(),
    };
    return orders.add(order, { id });
  },
  mails: (count, domain = "example.com", template = "welcome") =>
    addMails(Number(count), domain, template),
  webhook: (url = "") => webhooks.add(url),
  refusal: (key, status) => imports.add(`https://example.com/v1/hooks answered ${status}`, { key }),
  payment: (cents) => payments.append(Number(cents)),
  rows: (count) =>
    imports.addMany(
      Array.from({ length: Number(count) }, (_, row) => ({ id: `row-${row}`, value: row })),
    ),
  /** Adds a job that fails, and whose id, value, log and error are a text that is given as a URI component. */
  text: (text = "", times = "1") =>
    imports.add(decodeURIComponent(text).repeat(Number(times)), { id: decodeURIComponent(text) }),
  pause: () => mails.pause(),
  resume: () => mails.resume(),
  minute: () => minutesBehind--,
  fix: (service = "") => broken.delete(service),
};

process.stdout.write(`${dataNode.addresses[0]}\n`);
for await (const line of createInterface(process.stdin)) {
  const [name = "", ...words] = line.split(" ");
  await commands[name]?.(...words);
  process.stdout.write("done\n");
}
