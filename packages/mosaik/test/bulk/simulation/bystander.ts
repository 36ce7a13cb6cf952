import { sleep } from "@mosaik/primitives/internal";
import type { Process } from "@mosaik/simulator";
import { z } from "zod";
import { defineMap } from "../../../src/index.ts";
import type { Scene } from "./scene.ts";

const Notes = defineMap("notes", { schema: z.string() });

/**
 * May hold a lock, and makes small reads and writes beside the transfers of its node, until the first trouble that could
 * excuse a failure. The writes need no room, so not even a refusal of a bulk write may fail them.
 *
 * @returns Once it has its entry and its lock.
 */
export async function startBystander(scene: Scene, process: Process): Promise<void> {
  const { sim } = scene;
  const { node, clock, machine } = process;
  const complain = (what: string): void => {
    if (!scene.isTroubled) sim.violation(`beside its transfers, ${machine.name} ${what}`);
  };
  const notes = await node.open(Notes);
  await notes.set(machine.name, "present");
  const signal = scene.plan.hasLocks ? (await node.lock(machine.name)).signal : undefined;
  signal?.addEventListener("abort", () => complain(`has lost its lock: ${signal.reason}`));

  const repeat = async (request: () => Promise<unknown>): Promise<void> => {
    for (; !scene.isTroubled; await sleep(clock, 300)) {
      await request().catch((error: unknown) => complain(`has a request that fails: ${error}`));
      sim.count("smallRequests");
    }
  };
  void repeat(() => notes.set(machine.name, "present"));
  void repeat(() => notes.get("absent"));
}
