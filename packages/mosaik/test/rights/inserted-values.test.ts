import { expect, it } from "vitest";
import { definePresence, defineTopic, grant, pattern, subject } from "../../src/index.ts";
import { Scene } from "./scene.ts";

const Inbox = defineTopic<string>("inbox");
const Online = definePresence<null>("online");

it.each(["*", ">"])("a user named %s reads no inbox and sees no room of others", (name) => {
  const scene = new Scene();
  return scene.play(async () => {
    const { topics, presence } = await scene.start();
    const seen: string[] = [];
    const upgradeStep = /a string is a literal subject.* use the tag pattern/;
    await expect(
      topics.subscribe(Inbox, `user.${name}`, { onMessage: ({ value }) => seen.push(value) }),
    ).rejects.toThrow(upgradeStep);
    await topics.publish(Inbox, "user.ann", "the login code of Ann");
    await presence.track(Online, "room.ann", "ann", null);

    await expect(presence.list(Online, `room.${name}`)).rejects.toThrow(upgradeStep);
    await expect(presence.watch(Online, `room.${name}`)).rejects.toThrow(upgradeStep);
    expect(seen).toEqual([]);
    expect(await presence.list(Online, pattern`room.*`)).toMatchObject([{ key: "ann" }]);
  });
});

it("a grant, a pattern and a subject with the same value fit together, and with no other", () => {
  const scene = new Scene();
  return scene.play(async () => {
    const server = await scene.start();
    await server.topics.publish(Inbox, "lobby", "");
    const grants = [grant`subscribe:topic:inbox/user.${7}.*`];
    const visitor = await scene.visit([{ class: "join", grants }]);
    const heard: string[] = [];
    for (const id of [7, 70]) {
      await visitor.topics.subscribe(Inbox, pattern`user.${id}.>`, {
        onMessage: (message) => heard.push(message.subject),
        onGap: ({ reason }) => heard.push(`${id} ${reason}`),
      });
    }
    for (const id of [7, 70]) await server.topics.publish(Inbox, subject`user.${id}.mail`, "");
    await scene.world.sleep(100);
    expect(heard).toEqual(["70 not-allowed", "user.7.mail"]);
  });
});
