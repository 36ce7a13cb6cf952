import { definePresence, pattern } from "../../../src/index.ts";
import { insiders, type Scene, type SceneNode } from "../scene.ts";
import type { Attempt, Row } from "../table.ts";

/** The visitor's definition, which has no rules. Its metadata is the time of the last update. */
const Online = definePresence<number>("online");

/** Succeeds if an update by the owner reaches a watch that the reader has kept open. */
async function sees(
  scene: Scene,
  reader: { node: SceneNode; definition: typeof Online },
  owner: { node: SceneNode; definition: typeof Online },
): Promise<Attempt> {
  const entry = await owner.node.presence.track(owner.definition, "room.1", "ann", 0);
  const watch = await reader.node.presence.watch(reader.definition, pattern`room.*`);
  return async () => {
    const now = scene.clock.now();
    await entry.update(now);
    return scene.comesTrue(() =>
      watch.entries().some(({ id, metadata }) => id === entry.id && metadata === now),
    );
  };
}

function watching(needs: Row["needs"], how: string, definition: typeof Online): Row {
  return {
    way: `keeps watching presence ${how}`,
    protocols: ["topics"],
    needs,
    async setUp(scene) {
      const grants = { "*": ["subscribe:presence:online"] } as const;
      const node = await scene.start(needs === "insiders" ? { grants } : {});
      return (visitor) => sees(scene, { node: visitor, definition: Online }, { node, definition });
    },
  };
}

function tracking(needs: Row["needs"], how: string, definition: typeof Online): Row {
  return {
    way: `stays present ${how}`,
    protocols: ["topics"],
    needs,
    async setUp(scene) {
      const grants = { "*": ["publish:presence:online"] } as const;
      const node = await scene.start(needs === "insiders" ? { grants } : {});
      const watch = await node.presence.watch(definition, pattern`room.*`);
      return async (visitor) => {
        // It is never updated, so it must be removed and not merely fall silent.
        const entry = await visitor.presence.track(Online, "room.1", "ann", 0);
        const isShown = (): boolean => watch.entries().some(({ id }) => id === entry.id);
        return () => scene.comesTrue(isShown);
      };
    },
  };
}

export const rows: readonly Row[] = [
  watching(["subscribe:presence:online/room.*"], "with a grant", Online),
  watching(
    "insiders",
    "under a rule",
    definePresence("online", { allow: { subscribe: insiders } }),
  ),
  tracking(["publish:presence:online/room.*"], "with a grant", Online),
  tracking("insiders", "under a rule", definePresence("online", { allow: { publish: insiders } })),
  {
    way: "lists presence",
    protocols: ["topics"],
    needs: ["subscribe:presence:online"],
    async setUp(scene) {
      const node = await scene.start();
      await node.presence.track(Online, "room.1", "ann", 0);
      return (visitor) => async () => (await visitor.presence.list(Online, pattern`>`)).length > 0;
    },
  },
];
