import { Queue, Worker } from "bullmq";
import { Redis } from "ioredis";
import { concurrency, type Mail, notCompared, type Store } from "../calls.ts";

/** Redis through `ioredis` with values as JSON, and BullMQ for the jobs. */
export async function openRedis(port: number): Promise<Store> {
  const connection = new Redis(port, "127.0.0.1", { maxRetriesPerRequest: null });
  // mosaik keeps the last 1,000 completed jobs, so BullMQ does too.
  const defaultJobOptions = { removeOnComplete: 1_000 };
  const queue = new Queue<Mail>("mails", { connection, defaultJobOptions });
  await queue.waitUntilReady();
  return {
    set: (key, mail) => connection.set(key, JSON.stringify(mail)),
    setMany: (entries) =>
      connection.mset(entries.flatMap(([key, mail]) => [key, JSON.stringify(mail)])),
    get: (key) =>
      connection.get(key).then((text) => (text === null ? undefined : JSON.parse(text))),
    swap: notCompared,
    order: notCompared,
    increment: () => connection.incr("hits"),
    add: (mail) => queue.add("mail", mail),
    addMany: (mails) => queue.addBulk(mails.map((data) => ({ name: "mail", data }))),
    work: (onStart) =>
      new Worker<Mail>("mails", async ({ data }) => onStart(data), { connection, concurrency }),
    unfinishedJobs: () => queue.getJobCountByTypes("waiting", "active"),
  };
}
