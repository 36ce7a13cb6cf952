import { TopicsSection } from "@mosaik/streams/internal";
import type { TopicDefinition } from "@mosaik/streams/topics";
import type { Grant } from "@mosaik/transport";
import { expect, it } from "vitest";
import { defineTopic, parseTrustedPattern } from "../../src/index.ts";
import { insiders, Scene, type SceneNode } from "./scene.ts";

const Chat = defineTopic<string>("chat");

function inScene(test: (scene: Scene, server: SceneNode) => Promise<void>): Promise<void> {
  const scene = new Scene();
  return scene.play(async () => test(scene, await scene.start()));
}

function visit(scene: Scene, ...grants: Grant[]): Promise<SceneNode> {
  return scene.visit([{ class: "join", grants }]);
}

/** Subscribes, and collects the subjects of messages and the reasons of losses. */
async function hear(node: SceneNode, pattern: string, topic: TopicDefinition<string> = Chat) {
  const heard: string[] = [];
  await node.topics.subscribe(topic, parseTrustedPattern(pattern), {
    onMessage: ({ subject }) => heard.push(subject),
    onGap: ({ reason }) => heard.push(reason),
  });
  return heard;
}

it("a grant for a prefix allows no pattern that reaches beyond it, until a ticket widens it", () =>
  inScene(async (scene, server) => {
    await server.topics.publish(Chat, "lobby", "");
    const ann = await visit(scene, "subscribe:topic:chat/user.ann.*");
    const patterns = ["user.ann.>", "user.*.mail", "user.bob.mail", ">"];
    const heard = await Promise.all(patterns.map((pattern) => hear(ann, pattern)));
    await server.topics.publish(Chat, "user.bob.mail", "");
    await scene.world.sleep(100);
    expect(heard).toEqual([[], ["not-allowed"], ["not-allowed"], ["not-allowed"]]);
    expect(await hear(ann, ">")).toEqual(["not-allowed"]);

    const grants = ["subscribe:topic:chat"] as const;
    ann.discovery.addTicket(scene.ticket(ann.peer, { class: "join", grants }));
    await scene.world.sleep(1_000);
    const later = await hear(ann, ">");
    await server.topics.publish(Chat, "user.bob.mail", "");
    await scene.world.sleep(100);
    expect([heard[2], later]).toEqual([["not-allowed", "user.bob.mail"], ["user.bob.mail"]]);
  }));

it("a message beyond the prefix of its publisher is discarded, and harms no other message", () =>
  inScene(async (scene, server) => {
    const heard = await hear(server, ">");
    const ann = await visit(scene, "publish:topic:chat/user.ann.*");
    for (const subject of ["user.ann.a", "user.bob.a", "user.anna", "user.ann.b"]) {
      await ann.topics.publish(Chat, subject, "");
    }
    await scene.world.sleep(1_000);
    expect(heard).toEqual(["user.ann.a", "user.ann.b"]);
  }));

it(
  "the rules of a definition apply beside grants, and a refused publisher learns no patterns",
  { tags: "slow" },
  () =>
    inScene(async (scene, server) => {
      const Guarded = defineTopic<string>("chat", {
        allow: { publish: insiders, subscribe: insiders },
      });
      const outsider = await visit(scene, "*");
      const insider = await scene.visit([{ class: "join", grants: ["*"] }, { class: "insider" }]);
      await server.topics.publish(Guarded, "lobby", "");
      const atServer = await hear(server, "from.*", Guarded);
      const heard = [await hear(outsider, "news"), await hear(insider, "news")];
      await server.topics.publish(Guarded, "news", "");
      await outsider.topics.publish(Chat, "from.outsider", "");
      await insider.topics.publish(Chat, "from.insider", "");
      await scene.world.sleep(1_000);
      expect([atServer, ...heard]).toEqual([["from.insider"], ["not-allowed"], ["news"]]);
      await using client = await outsider.diagnostics.inspect(outsider.peer);
      const { published } = await client.read(TopicsSection);
      expect(published[Chat.id]).toMatchObject({ name: "chat", published: 1 });
      expect(published[Chat.id]?.subscribers).not.toHaveProperty(server.peer);
    }),
);
