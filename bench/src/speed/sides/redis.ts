import { setImmediate as nextTurn } from "node:timers/promises";
import { Queue, Worker } from "bullmq";
import { Redis } from "ioredis";
import { concurrency, type Mail, notCompared, type Store } from "../calls.ts";

/** Redis through `ioredis` with values as JSON, and BullMQ for the jobs. */
export async function openRedis(port: number, hasReplicas: boolean, cert?: string): Promise<Store> {
  const connection = new Redis(port, "127.0.0.1", {
    maxRetriesPerRequest: null,
    ...(cert !== undefined && { tls: { ca: cert, servername: "localhost" } }),
  });
  // mosaik keeps the last 1,000 completed jobs, so BullMQ does too.
  const defaultJobOptions = { removeOnComplete: 1_000 };
  const queue = new Queue<Mail>("mails", { connection, defaultJobOptions });
  await queue.waitUntilReady();

  // `WAIT` blocks the connection, so all writes of a turn share one. A replica and the primary are a majority.
  let waiting: Promise<unknown> | undefined;
  const confirmed = (write: Promise<unknown>): Promise<unknown> => {
    if (!hasReplicas) return write;
    waiting ??= nextTurn().then(() => {
      waiting = undefined;
      return connection.wait(1, 0);
    });
    return Promise.all([write, waiting]);
  };

  return {
    set: (key, mail) => confirmed(connection.set(key, JSON.stringify(mail))),
    setMany: (entries) =>
      connection.mset(entries.flatMap(([key, mail]) => [key, JSON.stringify(mail)])),
    get: (key) =>
      connection.get(key).then((text) => (text === null ? undefined : JSON.parse(text))),
    swap: notCompared,
    order: notCompared,
    invoice: notCompared,
    increment: () => connection.incr("hits"),
    update: notCompared,
    add: (mail, feature) =>
      confirmed(
        queue.add("mail", mail, feature === "ids" ? { jobId: crypto.randomUUID() } : undefined),
      ),
    addMany: (mails) => queue.addBulk(mails.map((data) => ({ name: "mail", data }))),
    work: (onStart) =>
      new Worker<Mail>("mails", async ({ data }) => onStart(data), { connection, concurrency }),
    unfinishedJobs: () => queue.getJobCountByTypes("waiting", "active"),
  };
}
