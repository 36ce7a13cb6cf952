import { Queue, Worker } from "bullmq";
import { Redis } from "ioredis";
import type { JobSide, Mail, Place } from "../calls.ts";

/** BullMQ with its defaults, and as many completed jobs retained as ours. */
export async function openBullmq({ addresses: [path = ""] }: Place): Promise<JobSide> {
  const connection = new Redis({ path, maxRetriesPerRequest: null });
  const queue = new Queue<Mail>("mails", {
    connection,
    defaultJobOptions: { removeOnComplete: { count: 1_000 } },
  });
  await queue.waitUntilReady();
  return {
    async add(mail) {
      await queue.add("mail", mail);
    },
    async addMany(mails) {
      await queue.addBulk(mails.map((data) => ({ name: "mail", data })));
    },
    setPaused: (isPaused) => (isPaused ? queue.pause() : queue.resume()),
    async work(run, concurrency) {
      const worker = new Worker<Mail>("mails", ({ data }) => run(data), {
        connection,
        concurrency,
      });
      worker.on("error", (error) => console.error("bullmq:", error));
      await worker.waitUntilReady();
    },
    left: () => queue.getJobCountByTypes("waiting", "active", "delayed", "failed"),
    async close() {
      await queue.close();
      await connection.quit();
    },
  };
}
