// scores.mts — npm install mosaik zod
import { createNode, definePriorityQueue, lanTimings, stretchGroupKey } from "mosaik";
import { z } from "zod";

const Scores = definePriorityQueue("scores", {
  durability: "memory",
  schema: z.object({ at: z.date() }),
  capacity: 10, // the lowest score makes room
});
const [player, score, ...seeds] = process.argv.slice(2);
const node = await createNode({ network: "game", seeds });
const scores = await node.collections.writer(Scores, {
  key: stretchGroupKey("a passphrase of your own", node.name),
  preference: player === undefined ? "normal" : "observer",
  timings: lanTimings,
});
await scores.when.online();

if (player === undefined) {
  const changes = scores.watch();
  console.log(`now run: node scores.mts ann 120 ${node.invite()}`);
  for await (const _ of changes) {
    const best = [...scores.entries({ reverse: true })];
    console.log(best.map(({ key, priority }) => `${key} ${priority}`).join(", "));
  }
} else {
  await scores.set(Number(score), player, { at: new Date() });
  await node.close();
}
