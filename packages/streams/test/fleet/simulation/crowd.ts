import { defineStream, type Producer } from "@mosaik/streams";
import type { Crowd } from "./plan.ts";
import type { Stage } from "./stage.ts";

interface Tick {
  readonly n: number;
  readonly key: number;
}

/**
 * Each late consumer gets a state and exactly the items after it. The state is the list of all items so far, so a
 * consumer's copy must always be a beginning of that list.
 */
export async function playCrowd(stage: Stage, round: Crowd): Promise<void> {
  const { sim, dice, name, hub, fleet } = stage;
  const Ticks = defineStream<Tick>(name);
  const ended = new AbortController();
  const { signal } = ended;
  using _ = sim.degradeNetwork(round.isInStep ? { latencyMs: [5, 5] } : {});
  const sent: Tick[] = [];
  const send = (producer: Producer<Tick>): void => {
    const tick = { n: sent.length, key: dice.between(0, 2) };
    if (producer.trySend(tick) === "sent") sent.push(tick);
  };

  const join = (at: number) => {
    const { node, machine } = dice.pick(fleet);
    const key = dice.pick([undefined, undefined, undefined, 0, 1]);
    const filter = key === undefined ? {} : { filter: { key } };
    const consumer = node.streams.consume(Ticks, { start: "initial-state", ...filter, signal });
    const wanted = () => sent.filter((tick) => key === undefined || tick.key === key);
    const who = `${name}: consumer ${at} on ${machine.name}`;
    let copy: Tick[] | undefined;
    const read = async (): Promise<void> => {
      for await (const delivery of consumer.deliveries()) {
        if (delivery.kind === "initial-state") {
          copy = [...delivery.items];
          sim.count("states");
          if (numbersOf(copy) !== numbersOf(wanted().filter(({ n }) => n < delivery.sequence)))
            sim.violation(`${who} has got a wrong state before item ${delivery.sequence}`);
        } else if (delivery.kind === "item" && copy && wanted()[copy.length]?.n === delivery.item.n)
          copy.push(delivery.item);
        else sim.violation(`${who} has got ${JSON.stringify(delivery)} out of turn`);
      }
    };
    void read();
    return { isComplete: () => copy?.length === wanted().length };
  };
  const joinAll = () => Array.from({ length: round.consumers }, (_, at) => join(at));

  const waiting = round.isWaiting ? joinAll() : undefined;
  await sim.sleep(1_000);
  const initialState = (): Tick[] => {
    sim.count("encodings");
    return sent;
  };
  const options = { initialState, maxConsumersPerPeer: round.consumers, signal };
  const producer = hub.node.streams.produce(Ticks, options);
  for (let left = 10; left > 0; left--) send(producer);
  // These items fall between two consumers that are accepted in the same turn.
  for (let atLeast = 1; atLeast < round.consumers; atLeast += dice.between(1, 8)) {
    producer.when.subscribed({ atLeast }).then(
      () => send(producer),
      () => {}, // the round has ended
    );
  }
  if (waiting === undefined) await sim.sleep(1_000);
  const readers = waiting ?? joinAll();
  let striking: Promise<void> | undefined;
  const faultAt = dice.between(0, 30);
  for (let step = 0; step < 40; step++) {
    if (step === faultAt && round.fault !== undefined) striking = sim.inflict(round.fault);
    await sim.sleep(dice.between(1, 50));
    send(producer);
  }
  await striking;
  const areComplete = () => readers.every(({ isComplete }) => isComplete());
  await sim.expect(`each consumer of ${name} has a state and all later items`, areComplete);
  ended.abort();
}

function numbersOf(ticks: readonly Tick[]): string {
  return ticks.map(({ n }) => n).join();
}
