import { isMosaikError } from "@mosaik/primitives";
import type { EventLog } from "../../../src/replay/event-log/index.ts";
import { insist } from "../../jobs/simulation/expectations.ts";
import type { GroupFacts, Stage, Value } from "./journal.ts";
import { settings } from "./plan.ts";

/** Moves the group `replay` under its running workers, and notes that in the journal. The model can judge one move. */
export async function moveGroup(
  { sim, journal }: Stage<unknown>,
  log: EventLog<Value>,
  to: number | "latest",
): Promise<void> {
  const move: GroupFacts["move"] = {
    offset: to === "latest" ? 0 : to,
    calls: 0,
    firstOffset: Number.POSITIVE_INFINITY,
    from: sim.now,
    to: Number.POSITIVE_INFINITY,
  };
  journal.groups.replay.move = move;
  await insist(sim, async () => {
    sim.trace(`move replay to ${to}`);
    move.calls++;
    const result = await log.consumerGroup("replay").seek(to === "latest" ? to : { offset: to });
    sim.trace(`the move has done ${JSON.stringify(result)}`);
    if (to === "latest") move.offset = result.to;
    // An earlier call whose answer was lost may have discarded more.
    if (move.calls === 1) move.result = result;
  }).catch((error: unknown) => {
    if (!journal.isRestored || !isMosaikError(error, "NOT_FOUND")) throw error;
  });
  // A worker that has not heard of the move starts no assignment that is older than its lease.
  move.to = sim.now + settings.leaseMs;
  move.firstOffset = (await insist(sim, () => log.status())).firstOffset;
}
