// What an operator gives up in the group `billing`. The group must find each event, wherever its cursors list it.
import type { Dice } from "@mosaik/simulator";
import type { EventLog } from "../../../../src/replay/event-log/index.ts";
import type { Stage, Value } from "../../simulation/journal.ts";

/** Discards some of the events that wait behind the failing events of these keys. */
export async function discardWaiting(
  { sim, journal }: Stage<unknown>,
  log: EventLog<Value>,
  down: ReadonlySet<string>,
  dice: Dice,
): Promise<void> {
  const { runs, discarded } = journal.groups.billing;
  const group = log.consumerGroup("billing");
  const reached = (await group.status())?.nextOffset ?? 0;
  const started = new Set(runs.map(({ offset }) => offset));
  const waiting = [...journal.log]
    .filter(([, { key = "" }]) => down.has(key))
    .map(([offset]) => offset)
    .filter((offset) => offset < reached && !started.has(offset) && !discarded.has(offset));
  // The events of one key empty whole pages, and the others leave holes in them.
  const { key } = journal.log.get(dice.pick(waiting)) ?? {};
  const ofKey = waiting.filter((offset) => journal.log.get(offset)?.key === key).slice(2, 100);
  const offsets = new Set([...dice.sample(waiting, 60), ...ofKey]);
  sim.trace(`discard ${[...offsets]}`);
  const reported = await group.discard(offsets);
  if (reported.length !== offsets.size)
    sim.violation(`of ${offsets.size} waiting events, ${reported.length} were discarded`);
  for (const offset of reported) discarded.add(offset);
  sim.count("discardedEvents", reported.length);
}

/** Discards a key of which no event has succeeded. That covers all its events so far, once, and those of no other key. */
export async function discardKey(
  { sim, journal }: Stage<unknown>,
  log: EventLog<Value>,
  key: string,
): Promise<void> {
  const { discarded } = journal.groups.billing;
  const expected = [...journal.log]
    .filter(([offset, event]) => event.key === key && !discarded.has(offset))
    .map(([offset]) => offset);
  const reported = await log.consumerGroup("billing").discardKey(key);
  sim.trace(`discarding ${key} has given up ${reported}`);
  const left = expected.filter((offset) => !reported.includes(offset));
  if (left.length > 0) sim.violation(`discarding ${key} has left [${left}]`);
  for (const offset of reported) {
    // The answer to its append may still be on its way.
    const isOfKey = (journal.log.get(offset)?.key ?? key) === key;
    if (!isOfKey || discarded.has(offset))
      sim.violation(`discarding ${key} has reported ${offset}, which was not waiting for it`);
    discarded.add(offset);
  }
  sim.count("eventsOfDiscardedKeys", reported.length);
}
