import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { defineQueue, defineSignal, type JobHandler, type JobWorker } from "mosaik";
import { z } from "zod";
import { assertAsWritten } from "../facts.ts";
import { sample } from "../samples.ts";
import { decadesMs, hourMs, type Place, type Subject, until } from "../subject.ts";
import { keptForDecades } from "./jobs.ts";

/** What a workflow waits for between its two steps. It is also the id of its job. */
const Wait = z.enum(["hour", "decades", "signal", "child"]);
type Wait = z.infer<typeof Wait>;

const Approval = defineSignal("approval", { schema: z.string() });
const steps = ["first", "nap", "hibernate", "approval", "child", "last"] as const;
/** After this time, a worker has dropped the handlers that wait. Nothing shows when it has. */
const handlersDroppedMs = 11_000;

async function open({ client, part }: Place) {
  const Children = defineQueue(`${part}.children`, {
    schema: z.string(),
    result: z.string(),
    ...keptForDecades,
  });
  const Workflows = defineQueue(`${part}.workflows`, { schema: Wait, ...keptForDecades });
  /** The steps and compensations that have run, as opposed to being replayed. */
  const effects: string[] = [];
  const handler: JobHandler<Wait, unknown, (typeof steps)[number]> = async (wait, run) => {
    const first = await run.step(
      "first",
      () => {
        effects.push(`${run.id}: first`);
        return sample(7);
      },
      { compensate: ({ text }) => void effects.push(`${run.id}: undo ${text}`) },
    );
    let received: string | undefined;
    if (wait === "hour") await run.sleep("nap", hourMs);
    if (wait === "decades") await run.sleep("hibernate", decadesMs);
    if (wait === "signal") received = (await run.waitForSignal(Approval)).value;
    if (wait === "child")
      received = await run.waitForChild(await run.startChild("child", Children, "the work"));
    await run.step("last", () => void effects.push(`${run.id}: last`));
    return { first, received };
  };
  const [queue, children] = await Promise.all([client.open(Workflows), client.open(Children)]);
  const work = (): JobWorker => {
    const concurrency = Wait.options.length;
    // COMPAT(9b0124bb5): it refuses the option `steps`.
    try {
      return queue.work(handler, { steps, concurrency });
    } catch (error) {
      if (!(error instanceof TypeError)) throw error;
      return queue.work(handler as JobHandler<Wait, unknown>, { concurrency });
    }
  };
  return { queue, children, work, effects };
}

/** The jobs and their steps. It leaves out the job that sleeps for an hour, whose state depends on the clock. */
async function observe(place: Place): Promise<unknown> {
  const { queue } = await open(place);
  const jobs = ["decades", "signal", "child", "signalled"].map(async (id) => ({
    job: await queue.get(id),
    steps: await queue.steps(id),
  }));
  return Promise.all(jobs);
}

export const workflows: Subject<unknown> = {
  async write(place) {
    const { queue, work } = await open(place);
    const worker = work();
    await queue.addMany(Wait.options.map((wait) => ({ id: wait, value: wait })));
    await until("all workflows to sleep", async () => {
      return (await queue.counts()).sleeping === Wait.options.length;
    });
    // A worker that closes may hand back a job as waiting if it still has its handler. Each part stores one of the two forms.
    if (place.part === "earlier") await sleep(handlersDroppedMs);
    await worker.close();
    await queue.signalOrAdd("signalled", Approval, "sent before", { value: "signal" });
    return observe(place);
  },

  async check(place, seen) {
    assertAsWritten(await observe(place), seen);
  },

  async resume(place) {
    const { queue, children, work, effects } = await open(place);
    await using _worker = work();
    await using _childWorker = children.work((value) => `did ${value}`);
    await queue.signal("signal", Approval, "sent after");
    await queue.cancel("decades");
    const first = sample(7);
    assert.deepEqual(await queue.waitFor("hour"), { first, received: undefined });
    assert.deepEqual(await queue.waitFor("signal"), { first, received: "sent after" });
    assert.deepEqual(await queue.waitFor("signalled"), { first, received: "sent before" });
    assert.deepEqual(await queue.waitFor("child"), { first, received: "did the work" });
    await until("the compensation", async () => {
      return (await queue.get("decades"))?.state === "cancelled";
    });
    assert.deepEqual(effects.sort(), [
      "child: last",
      `decades: undo ${first.text}`,
      "hour: last",
      "signal: last",
      "signalled: first",
      "signalled: last",
    ]);
  },
};
