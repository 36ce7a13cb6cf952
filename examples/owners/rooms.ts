// Chat rooms whose clients follow the owner of their shard: see docs/guides/owners.md.
// A room is loaded at its first use, because one process may own every shard after an outage or a quick deploy.
import { addAbortListener, EventEmitter, on } from "node:events";
import { crc32 } from "node:zlib";
import {
  defineFunction,
  defineMap,
  isMosaikError,
  itemsOf,
  type Leadership,
  type Node,
} from "mosaik";
import { z } from "zod";

const RoomName = z.string().regex(/^[\w-]{1,100}$/);
const Text = z.string().max(100_000);
const RoomEvent = z.discriminatedUnion("kind", [
  z.object({ kind: z.literal("reset") }),
  z.object({ kind: z.literal("line"), text: Text }),
]);

/** The key of a line is its room and its index. */
const Lines = defineMap("lines", { key: z.tuple([RoomName, z.int()]), schema: Text });

const shardCount = 16;
const shardOf = (room: string) => crc32(room) % shardCount;
const sayIn = (shard: number) =>
  defineFunction(`say-${shard}`, {
    input: z.object({ name: RoomName, text: Text }),
    output: z.void(),
  });
const followIn = (shard: number) =>
  defineFunction(`follow-${shard}`, {
    input: RoomName,
    output: itemsOf(RoomEvent),
    subscription: true,
  });

/** Resolves when the line has been saved. */
export function say(node: Node, name: string, text: string): Promise<void> {
  return node.functions.call(sayIn(shardOf(name)), { name, text });
}

/** The `setTimeout` of `node:timers/promises`, or the `sleep` of a test node. */
type Sleep = (ms: number) => Promise<void>;

/** Yields a reset, the lines of a room, and then its new lines. It begins again with each new owner. */
export async function* followRoom(node: Node, name: string, signal: AbortSignal, sleep: Sleep) {
  while (!signal.aborted) {
    try {
      yield* await node.functions.call(followIn(shardOf(name)), name, { signal });
    } catch (error) {
      const codes = ["UNKNOWN_OUTCOME", "UNAVAILABLE", "HANDLER_FAILED"] as const;
      if (codes.some((code) => isMosaikError(error, code))) await sleep(250);
      else if (!signal.aborted) throw error;
    }
  }
}

export function startWorker(node: Node): void {
  for (let shard = 0; shard < shardCount; shard++) {
    void node.lead(`rooms-${shard}`, (lock) => keepRooms(node, shard, lock), { spread: true });
  }
}

interface Room {
  /** The lines that have been saved. */
  readonly lines: string[];
  readonly events: EventEmitter;
  /** The end of the chain of saves. */
  saved: Promise<void>;
}

async function loadRoom(node: Node, name: string): Promise<Room> {
  const stored = await node.open(Lines);
  const lines: string[] = [];
  for await (const [, text] of stored.entries({ prefix: [name] })) lines.push(text);
  return { lines, events: new EventEmitter().setMaxListeners(0), saved: Promise.resolve() };
}

async function keepRooms(node: Node, shard: number, lock: Leadership): Promise<void> {
  const ended = Promise.withResolvers<unknown>();
  addAbortListener(lock.signal, ended.resolve);

  const rooms = new Map<string, Promise<Room>>();
  function roomOf(name: string): Promise<Room> {
    const room = rooms.get(name) ?? loadRoom(node, name);
    rooms.set(name, room);
    return room.catch((error) => {
      if (rooms.get(name) === room) rooms.delete(name);
      throw error;
    });
  }

  async function say({ name, text }: { name: string; text: string }): Promise<void> {
    const room = await roomOf(name);
    room.saved = room.saved.then(async () => {
      await node.transaction((tx) => tx.open(Lines).set([name, room.lines.length], text), { lock });
      room.lines.push(text);
      room.events.emit("line", text);
    });
    // A save that has failed may still have been committed, so the next owner must load the room again.
    room.saved.catch(ended.reject);
    await room.saved;
  }
  node.functions.serve(sayIn(shard), say);

  async function* follow(name: string, { signal }: { signal: AbortSignal }) {
    const room = await roomOf(name);
    const later = on(room.events, "line", { signal });
    const snapshot = [...room.lines];
    yield { kind: "reset" } as const;
    for (const text of snapshot) yield { kind: "line", text } as const;
    for await (const [text] of later) yield { kind: "line", text } as const;
  }
  node.functions.serve(followIn(shard), follow);

  await ended.promise;
}
