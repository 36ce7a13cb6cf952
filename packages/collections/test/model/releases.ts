import { isDeepStrictEqual } from "node:util";
import { Rejection } from "@mosaik/groups";
import { isMosaikError, type Schema } from "@mosaik/primitives";
import fc from "fast-check";
import { z } from "zod";
import {
  type CollectionOperation,
  defineCell,
  defineList,
  defineMap,
  definePriorityQueue,
  defineSet,
} from "../../src/index.ts";
import type { Machine } from "../../src/machine.ts";
import type { MapMachine } from "../../src/map.ts";
import {
  type CollectionCommand,
  CollectionState,
  CollectionStateMachine,
  resultCodec,
} from "../../src/state.ts";

/** Usual changes of a schema from one release to the next. */
const schemaChanges = [
  "optional field",
  "field with a default",
  "required field",
  "new state",
  "removed field",
  "lower maximum",
  "keeps unknown fields",
  "refuses unknown fields",
] as const;
type SchemaChange = (typeof schemaChanges)[number];

interface User {
  readonly visits: number;
  readonly state?: string;
}

const states = ["new", "paid", "refunded"] as const;

/** The schema of a release. */
function userSchema(changes: readonly SchemaChange[]): Schema<User> {
  const has = (change: SchemaChange): boolean => changes.includes(change);
  const user = z.object({
    visits: has("lower maximum") ? z.number().max(5) : z.number(),
    ...(!has("removed field") && { state: z.enum(states.slice(0, has("new state") ? 3 : 2)) }),
    ...(has("optional field") && { email: z.string().optional() }),
    ...(has("field with a default") && { language: z.string().default("en") }),
    ...(has("required field") && { city: z.string() }),
  });
  if (has("keeps unknown fields")) return z.looseObject(user.shape) as unknown as Schema<User>;
  return (has("refuses unknown fields") ? user.strict() : user) as unknown as Schema<User>;
}

const updates = {
  visit: (user: User | undefined, by: number): User => ({ ...(user as User), visits: by }),
  drop: (): undefined => undefined,
  refuse: (): never => {
    throw new Error("meant");
  },
};

/** The collections of a release. Releases differ only in their schemas. */
function release(changes: readonly SchemaChange[]) {
  const value = userSchema(changes);
  const key = z.enum(changes.includes("new state") ? ["a", "b", "c"] : ["a", "b"]);
  const keys = key as unknown as Schema<string>;
  const common = { durability: "memory", schema: value, updates } as const;
  return {
    map: defineMap<string, User, typeof updates>("users", { ...common, key: keys }),
    list: defineList<User, typeof updates>("users", common),
    cell: defineCell<User, typeof updates>("users", common),
    queue: definePriorityQueue<string, User, typeof updates>("users", {
      ...common,
      key: keys,
      capacity: 2,
    }),
    set: defineSet<string>("names", { durability: "memory", schema: keys }),
  };
}

/** A member of a group with these collections, and the schemas of its release. */
class ReleaseMember {
  readonly machine: CollectionStateMachine;
  readonly to;
  readonly #definitions;

  constructor(changes: readonly SchemaChange[]) {
    this.#definitions = release(changes);
    const { map, list, cell, queue, set } = this.#definitions;
    const machines = [map, list, cell, queue, set].map(({ collections: [part] }) =>
      part?.machine(),
    );
    this.machine = new CollectionStateMachine(
      new CollectionState(),
      machines as Machine<unknown>[],
    );
    this.to = {
      map: map.batch(0),
      list: list.batch(1),
      cell: cell.batch(2),
      queue: queue.batch(3),
      set: set.batch(4),
    };
  }

  get map(): MapMachine<string, User> {
    return this.machine.machines[0] as unknown as MapMachine<string, User>;
  }

  /** A write as this member sends it; `undefined` if its schemas refuse it. */
  command({ operation, ...rest }: Write): CollectionCommand | undefined {
    try {
      const { collection, change } = operations[operation](this, rest);
      return [[collection, ...(this.machine.machines[collection]?.prepare?.(change) ?? change)]];
    } catch (error) {
      if (isMosaikError(error)) return undefined; // INVALID_VALUE, or the value cannot be read
      throw error;
    }
  }

  /** The encoded result of a command, which members compare. */
  apply(command: CollectionCommand, position: number): unknown {
    try {
      return resultCodec.encode(this.machine.apply(command, { position, term: 1 }));
    } catch (error) {
      if (error instanceof Rejection) return error.reason;
      throw error;
    }
  }

  /** Every item is read, or refused with its key. */
  read(): void {
    const entries = this.map.entries();
    for (const key of [...this.map.browse()].map((item) => item.key)) {
      try {
        const [found, value] = entries.next().value ?? [];
        if (found !== key || value === undefined) throw new Error(`${key} is missing`);
      } catch (error) {
        if (!isMosaikError(error) || error.code !== "UNREADABLE_VALUE") throw error;
        const { key: told } = error.data;
        if (told !== key) throw error;
      }
    }
  }
}

type Parts = Omit<Write, "operation" | "writer">;
type MakeOperation = (member: ReleaseMember, write: Parts) => CollectionOperation<unknown>;

const operations = {
  mapSet: ({ to }, { key, value }) => to.map.set(key, value),
  mapAdd: ({ to }, { key, value }) => to.map.setIfAbsent(key, value),
  mapSwap: ({ to, map }, { key, value }) => to.map.compareAndSet(key, map.get(key), value),
  mapUpdate: ({ to }, { key, update, at }) => to.map.update(key, update, at),
  mapSetMany: ({ to }, { key, value }) => to.map.setMany([[key, value]]),
  mapRemove: ({ to }, { key }) => to.map.remove(key),
  listPush: ({ to }, { value }) => to.list.push(value),
  listSet: ({ to }, { at, value }) => to.list.set(at, value),
  listUpdate: ({ to }, { at, update }) => to.list.update(at, update, at),
  listSwap: ({ to }, { at }) => to.list.swap(at, 0),
  listShift: ({ to }) => to.list.shift(),
  cellSet: ({ to }, { value }) => to.cell.set(value),
  cellUpdate: ({ to }, { update, at }) => to.cell.update(update, at),
  queueSet: ({ to }, { at, key, value }) => to.queue.set(at, key, value),
  queuePriority: ({ to }, { at, key }) => to.queue.setPriority(key, at),
  queueValue: ({ to }, { key, value }) => to.queue.setValue(key, value),
  queueUpdate: ({ to }, { key, update, at }) => to.queue.update(key, update, at),
  queuePop: ({ to }) => to.queue.popMin(),
  setAdd: ({ to }, { key }) => to.set.add(key),
  setRemove: ({ to }, { key }) => to.set.remove(key),
} satisfies Record<string, MakeOperation>;

/** A random write. An operation uses the parts that it needs. */
interface Write {
  readonly writer: number;
  readonly operation: keyof typeof operations;
  readonly key: string;
  readonly at: number;
  readonly value: User;
  readonly update: keyof typeof updates;
}

const user: fc.Arbitrary<User> = fc.record(
  {
    visits: fc.nat(8),
    state: fc.constantFrom(...states),
    email: fc.constant("bob@example.org"),
    language: fc.constant("de"),
    city: fc.constant("Ulm"),
  },
  { requiredKeys: ["visits", "state"] },
);
const write: fc.Arbitrary<Write> = fc.record({
  writer: fc.nat(2),
  operation: fc.constantFrom(...(Object.keys(operations) as (keyof typeof operations)[])),
  key: fc.constantFrom("a", "b", "c"),
  at: fc.nat(3),
  value: user,
  update: fc.constantFrom("visit", "drop", "refuse"),
});
const changes = fc.uniqueArray(fc.constantFrom(...schemaChanges), { maxLength: 4 });

/**
 * Checks random pairs of releases: two members have the schemas of the first and one those of the second. All
 * write, and all apply the same commands with the same results, states and snapshots.
 *
 * @throws an error with the smallest case that fails.
 */
export function checkReleases(options: {
  readonly pairs: number;
  /** Average number of writes for each pair. */
  readonly commands: number;
  readonly seed?: number;
}): void {
  const { pairs: numRuns, commands, seed } = options;
  const writes = fc.array(write, { maxLength: 2 * commands, size: "max" });
  fc.assert(
    fc.property(changes, changes, writes, (before, after, all) => {
      const members = [before, before, after].map((each) => new ReleaseMember(each));
      for (const [at, each] of all.entries()) {
        const command = members[each.writer]?.command(each);
        if (command === undefined) continue;
        const [first, ...others] = members.map((member) => member.apply(command, at + 1));
        if (!others.every((other) => isDeepStrictEqual(other, first))) {
          throw new Error(`members have different results of ${each.operation} at ${at + 1}`);
        }
      }
      const [first, ...others] = members.map(({ machine }) => [...machine.snapshot()]);
      if (!others.every((other) => isDeepStrictEqual(other, first))) {
        throw new Error("members have different states");
      }
      for (const member of members) member.read();
    }),
    seed === undefined ? { numRuns } : { numRuns, seed },
  );
}
