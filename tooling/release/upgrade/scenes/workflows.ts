// Workers of both releases take turns with the same workflows, whose lists of steps only the later release may know of.
import { deepStrictEqual, strictEqual } from "node:assert";
import { join } from "node:path";
import { defineQueue, defineSignal, type JobRun, type JobWorker } from "mosaik";
import { z } from "zod";
import type { ProgramContext } from "../actor.ts";
import type { Actor, Cast, Stage } from "../stage.ts";

const Orders = defineQueue("orders", { schema: z.string() });
const Next = defineSignal("next", { schema: z.null() });
const steps = ["charge", "paid", "pack", "packed", "ship"] as const;

export function title({ one, other }: Cast): string {
  return `workers of ${one.name} and ${other.name} continue and undo each other's workflows, on a data node of ${one.name}`;
}

export async function play(stage: Stage, { one, other }: Cast): Promise<void> {
  const dataNode = await stage.start(one, { dir: join(stage.folder, "data"), founders: 1 });
  const actors = [await stage.start(one), await stage.start(other)] as const;

  /** Lets one worker take a job to a record, or to an end state. Returns the effects of its steps. */
  async function advance(actor: Actor, id: string, to: string): Promise<string[]> {
    await actor.run(startWorker);
    await stage.eventually(async () => strictEqual(await dataNode.run(placeOf, id), to));
    return actor.run(closeWorker);
  }

  for (const [at, [first, second]] of [actors, [actors[1], actors[0]] as const].entries()) {
    const [shipped, cancelled] = [`shipped-${at}`, `cancelled-${at}`];
    await dataNode.run(add, shipped);
    deepStrictEqual(await advance(first, shipped, "paid"), ["charge"]);
    await dataNode.run(signal, shipped);
    deepStrictEqual(await advance(second, shipped, "packed"), ["pack"]);
    await dataNode.run(signal, shipped);
    deepStrictEqual(await advance(first, shipped, "completed"), ["ship"]);

    await dataNode.run(add, cancelled);
    deepStrictEqual(await advance(first, cancelled, "paid"), ["charge"]);
    await dataNode.run(cancel, cancelled);
    deepStrictEqual(await advance(second, cancelled, "cancelled"), ["refund"]);
  }
}

const effects: string[] = [];
let worker: JobWorker | undefined;

async function handle(_: string, run: JobRun<(typeof steps)[number]>): Promise<void> {
  const note = (effect: string) => () => void effects.push(effect);
  await run.step("charge", note("charge"), { compensate: note("refund") });
  // COMPAT(9b0124bb5): it has no `run.has`.
  const isShipped = run.has?.("ship") ?? true;
  await run.waitForSignal(Next, { name: "paid" });
  await run.step("pack", note("pack"));
  await run.waitForSignal(Next, { name: "packed" });
  if (isShipped) await run.step("ship", note("ship"));
}

export async function startWorker({ node }: ProgramContext): Promise<void> {
  const orders = await node.open(Orders);
  // COMPAT(9b0124bb5): it refuses the option `steps`.
  try {
    worker = orders.work(handle, { steps });
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    worker = orders.work<string>(handle);
  }
}

export async function closeWorker(): Promise<string[]> {
  await worker?.close();
  return effects.splice(0);
}

export async function add({ node }: ProgramContext, id: string): Promise<void> {
  await (await node.open(Orders)).add(id, { id });
}

export async function signal({ node }: ProgramContext, id: string): Promise<void> {
  await (await node.open(Orders)).signal(id, Next, null);
}

export async function cancel({ node }: ProgramContext, id: string): Promise<void> {
  await (await node.open(Orders)).cancel(id);
}

/** The name of the signal wait in which a job sleeps, or else its state. */
export async function placeOf({ node }: ProgramContext, id: string): Promise<string | undefined> {
  const orders = await node.open(Orders);
  const state = (await orders.get(id))?.state;
  if (state !== "sleeping") return state;
  return (await orders.steps(id)).findLast(({ kind }) => kind === "signal")?.name;
}
