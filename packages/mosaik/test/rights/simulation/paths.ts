// The ways in which a guest uses the host. Only the host's definitions have rules.
import { Deadline } from "@mosaik/primitives/internal";
import type { Simulation } from "@mosaik/simulator";
import { z } from "zod";
import {
  defineFunction,
  defineMachine,
  defineStream,
  defineTopic,
  GroupKey,
  type GroupRule,
  type Node,
  type PeerRule,
} from "../../../src/index.ts";

/** Uses a right once, and tells whether that has worked. */
export interface Probe {
  readonly name: string;
  readonly rules: readonly PeerRule[];
  /** A `call` has a link that closes when it is idle, and a `visit` opens a link each time. */
  readonly kind: "flow" | "command" | "call" | "visit";
  use(): Promise<boolean>;
}

interface Scene {
  readonly sim: Simulation;
  readonly host: Node;
  readonly guest: Node;
  /** A name that no other pair of nodes uses. */
  readonly name: string;
  readonly rules: readonly [GroupRule, GroupRule];
}

/** Longer than a rule may take. */
const timeoutMs = 12_000;
const schema = z.number();

const succeeds = (work: Promise<unknown>): Promise<boolean> =>
  work.then(
    () => true,
    () => false,
  );

/** Sends a number, and tells whether it has arrived soon after. */
function flow<Item>(
  sim: Simulation,
  send: (number: number) => unknown,
  items: AsyncIterable<Item>,
  numberOf: (item: Item) => number = Number,
): Probe["use"] {
  let [sent, received] = [0, 0];
  void (async () => {
    for await (const item of items) received = numberOf(item);
  })();
  return async () => {
    send(++sent);
    await sim.sleep(100);
    return received === sent;
  };
}

function counter(name: string, allow?: { read: GroupRule; write: GroupRule }) {
  return defineMachine(name, {
    initial: () => ({ sum: 0 }),
    commands: { add: schema },
    apply: { add: (state, number) => (state.sum += number) },
    ...(allow && { allow }),
  });
}

export const paths: Record<string, (scene: Scene) => Promise<Probe[]>> = {
  async consume({ sim, host, guest, name, rules }) {
    const [consume, allow] = rules;
    const Plain = defineStream(name, { schema });
    const producer = host.streams.produce(defineStream(name, { schema, allow: { consume } }), {
      allow,
    });
    const use = flow(sim, (number) => producer.trySend(number), guest.streams.consume(Plain));
    const visit = async (): Promise<boolean> => {
      // A passive consumer does not change its node's catalog entry.
      await using consumer = guest.streams.consume(Plain, { passive: true });
      return await sim.until(() => consumer.producers.length > 0, timeoutMs);
    };
    return [
      { name, rules, kind: "flow", use },
      { name: `${name} again`, rules, kind: "visit", use: visit },
    ];
  },

  async produce({ sim, host, guest, name, rules }) {
    const [produce, peers] = rules;
    const producer = guest.streams.produce(defineStream(name, { schema }));
    const items = host.streams.consume(defineStream(name, { schema, allow: { produce } }), {
      peers,
    });
    return [
      { name, rules, kind: "flow", use: flow(sim, (number) => producer.trySend(number), items) },
    ];
  },

  async call({ host, guest, name, rules }) {
    const [call, allow] = rules;
    const Plain = defineFunction<number, number>(name);
    host.functions.serve(defineFunction<number, number>(name, { allow: { call } }), Number, {
      allow,
    });
    return [
      {
        name,
        rules,
        kind: "call",
        use: () => succeeds(guest.functions.call(Plain, 1, { timeoutMs })),
      },
    ];
  },

  async serve({ host, guest, name, rules: [serve] }) {
    const Guarded = defineFunction<number, number>(name, { allow: { serve } });
    guest.functions.serve(defineFunction<number, number>(name), Number);
    return [
      {
        name,
        rules: [serve],
        kind: "call",
        use: () => succeeds(host.functions.call(Guarded, 1, { timeoutMs })),
      },
    ];
  },

  async topic({ sim, host, guest, name, rules: [subscribe, publish] }) {
    const Plain = defineTopic(name, { schema });
    const Guarded = defineTopic(name, { schema, allow: { subscribe, publish } });
    const numberOf = ({ value }: { value: number }): number => value;
    const down = flow(
      sim,
      (number) => host.topics.publish(Guarded, "down", number),
      await guest.topics.subscribe(Plain, "down"),
      numberOf,
    );
    const up = flow(
      sim,
      (number) => guest.topics.publish(Plain, "up", number),
      await host.topics.subscribe(Guarded, "up"),
      numberOf,
    );
    return [
      { name: `${name} down`, rules: [subscribe], kind: "flow", use: down },
      { name: `${name} up`, rules: [publish], kind: "flow", use: up },
    ];
  },

  async observe({ sim, host, guest, name, rules }) {
    const [read, write] = rules;
    const key = keyOf(sim, name);
    await host.groups.join(counter(name, { read, write }), { key, storage: "memory", founders: 1 });
    const group = await guest.groups.join(counter(name), { key, participation: "observer" });
    const use = async (): Promise<boolean> => {
      using deadline = new Deadline(sim.world.clock(), timeoutMs);
      return await succeeds(group.execute("add", 1, { signal: deadline.signal }));
    };
    return [{ name, rules, kind: "command", use }];
  },

  async bond({ sim, host, guest, name, rules }) {
    const [read, write] = rules;
    const options = { key: keyOf(sim, name), storage: "memory", founders: 2 } as const;
    const group = await host.groups.join(counter(name, { read, write }), options);
    await guest.groups.join(counter(name), options);
    return [
      { name, rules, kind: "flow", use: async () => group.status.value.bonds.includes(guest.peer) },
    ];
  },
};

function keyOf(sim: Simulation, name: string): GroupKey {
  return GroupKey.of(sim.dice(`key of ${name}`).bytes(32));
}
