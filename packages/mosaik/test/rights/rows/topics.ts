import { defineTopic, pattern } from "../../../src/index.ts";
import type { Scene, SceneNode } from "../scene.ts";
import type { Attempt, Row } from "../table.ts";

const Chat = defineTopic<number>("chat");

async function listen({ topics }: SceneNode): Promise<number[]> {
  const heard: number[] = [];
  await topics.subscribe(Chat, pattern`room.*`, { onMessage: ({ value }) => heard.push(value) });
  return heard;
}

let lastNumber = 0;

function freshNumber(scene: Scene, { topics }: SceneNode, heard: readonly number[]): Attempt {
  return async () => {
    const number = ++lastNumber;
    await topics.publish(Chat, "room.1", number);
    return scene.comesTrue(() => heard.includes(number));
  };
}

function subscribes(way: string, needs: Row["needs"]): Row {
  return {
    way,
    protocols: ["topics"],
    needs,
    async setUp(scene) {
      const server = await scene.start();
      await server.topics.publish(Chat, "lobby", 0);
      return async (visitor) => freshNumber(scene, server, await listen(visitor));
    },
  };
}

function publishes(way: string, needs: Row["needs"]): Row {
  return {
    way,
    protocols: ["topics"],
    needs,
    async setUp(scene) {
      const heard = await listen(await scene.start());
      return (visitor) => freshNumber(scene, visitor, heard);
    },
  };
}

export const rows: readonly Row[] = [
  subscribes("subscribes to a topic", ["subscribe:topic:chat/room.*"]),
  publishes("publishes to a topic", ["publish:topic:chat/room.*"]),
];
