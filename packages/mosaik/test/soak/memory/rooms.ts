// A room is a stream, a topic, a presence and a function, whose names are used once and never again.
import { randomUUID } from "node:crypto";
import { defineFunction, definePresence, defineStream, defineTopic, type Node } from "mosaik";
import { z } from "zod";

const schema = z.number();
const timeoutMs = 20_000;
const Host = defineFunction("host", { input: z.string(), output: schema });
// These names outlive their peers.
const Greetings = defineStream("greetings", { schema });
const News = defineTopic("news", { schema });

function defineRoom(id: string) {
  return {
    Moves: defineStream(`moves-${id}`, { schema }),
    Chat: defineTopic(`chat-${id}`, { schema }),
    Players: definePresence(`players-${id}`, { schema }),
    Leave: defineFunction(`leave-${id}`, { input: schema, output: schema }),
  };
}

/** Hosts each room that another node asks for, until that node leaves it. */
export async function hostRooms(node: Node): Promise<void> {
  node.functions.serve(Host, async (id, { signal }) => {
    const { Moves, Chat, Players, Leave } = defineRoom(id);
    const left = Promise.withResolvers<void>();
    signal.addEventListener("abort", () => left.resolve());
    await using _handler = node.functions.serve(Leave, (value) => {
      left.resolve();
      return value;
    });
    await using _player = await node.presence.track(Players, "all", "host", 1);
    await using producer = node.streams.produce(Moves);
    await producer.send(1, { signal });
    await node.topics.publish(Chat, "all", 1);
    await left.promise;
    return 1;
  });
  void discard(node.streams.consume(Greetings));
  void discard(await node.topics.subscribe(News, "all", { onGap: () => {} }));
}

/** Uses every name of a new room, and ends them. */
export async function visitRoom(node: Node, beforeLeaving?: () => void): Promise<void> {
  const id = randomUUID();
  const { Moves, Chat, Players, Leave } = defineRoom(id);
  await using _chat = await node.topics.subscribe(Chat, "all");
  await using _players = await node.presence.watch(Players, "all");
  await using moves = node.streams.consume(Moves);
  const play = async (): Promise<void> => {
    await moves.receive({ timeoutMs });
    beforeLeaving?.();
    await node.functions.call(Leave, 1, { timeoutMs });
  };
  await Promise.all([node.functions.call(Host, id, { timeoutMs }), play()]);
}

/** Sends to the host under the names that stay, and leaves them open. */
export async function greet(node: Node): Promise<void> {
  await node.streams.produce(Greetings).send(1, { signal: AbortSignal.timeout(timeoutMs) });
  await node.topics.publish(News, "all", 1);
}

async function discard(items: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of items);
}
