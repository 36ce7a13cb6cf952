import { DBOS } from "@dbos-inc/dbos-sdk";
import type { Engine, Place, Workflow, WorkflowKind, WorkflowSide } from "../calls.ts";

const queueName = "orders";
/** With its default of a second, a worker would spend most of its time waiting for its next look at the queue. */
const pollingIntervalMs = 20;
/** Its default is 10. More connections let PostgreSQL commit more steps with one sync. */
const poolSize = 32;

const engine: Engine = {
  step: (name, body) => DBOS.runStep(body, { name }),
  sleep: (_name, ms) => DBOS.sleep(ms),
};

/** Launches DBOS in this process. */
export async function openDbos(
  { side, addresses: [url = ""], concurrency }: Place,
  workflow: Workflow,
): Promise<WorkflowSide> {
  const order = DBOS.registerWorkflow((kind: WorkflowKind) => workflow(kind, engine), {
    name: "order",
  });
  const hasQueue = side === "dbosQueue";
  DBOS.setConfig({
    name: "bench",
    systemDatabaseUrl: url,
    systemDatabasePoolSize: poolSize,
    executorID: String(process.pid),
    logLevel: "error",
    listenQueues: hasQueue && concurrency > 0 ? [queueName] : [],
  });
  await DBOS.launch();
  if (!hasQueue) return { start: (kind) => order(kind), isBusy: async () => false };
  if (concurrency > 0) {
    await DBOS.registerQueue(queueName, {
      workerConcurrency: concurrency,
      minPollingIntervalMs: pollingIntervalMs,
    });
  }
  return {
    async start(kind) {
      await DBOS.startWorkflow(order, { queueName })(kind);
    },
    async isBusy() {
      const found = await DBOS.listWorkflows({
        status: ["ENQUEUED", "PENDING"],
        limit: 1,
        loadInput: false,
        loadOutput: false,
      });
      return found.length > 0;
    },
  };
}
