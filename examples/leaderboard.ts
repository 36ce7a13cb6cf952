// scores.mts — npm install mosaik zod
import { createNode, definePriorityQueue } from "mosaik";
import { z } from "zod";

const Scores = definePriorityQueue("scores", {
  schema: z.object({ at: z.date() }),
  capacity: 10, // an eleventh entry evicts the lowest score
});
const [player, score, ...seeds] = process.argv.slice(2);
const data = player === undefined ? "memory" : false; // the board is the data node
const node = await createNode({ network: "game", seeds, data });

if (player === undefined) {
  const board = await (await node.open(Scores)).replica();
  console.log(`now run: node scores.mts ann 120 ${node.invite()}`);
  for await (const _ of board.changes()) {
    const best = [...board.entries({ reverse: true })];
    console.log(best.map(({ key, priority }) => `${key} ${priority}`).join(", "));
  }
} else {
  // If another game of this player ends at the same moment, the transaction runs again.
  await node.transaction(async (tx) => {
    const scores = tx.open(Scores);
    const record = await scores.get(player);
    if (record !== undefined && record.priority >= Number(score)) return;
    await scores.set(Number(score), player, { at: new Date() });
  });
  await node.close();
}
