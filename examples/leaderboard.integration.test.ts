import { fileURLToPath } from "node:url";
import { afterEach, expect, test } from "vitest";
import { killExamples, startExample } from "./start-example.ts";

const file = fileURLToPath(new URL("./leaderboard.ts", import.meta.url));
const start = (...args: readonly string[]) => startExample(file, args);

afterEach(killExamples);

test("each player keeps the best score, and the best player comes first", async () => {
  const board = start();
  const [, invite = ""] = await board.said(/scores\.mts ann 120 (.+)\n/);
  const players = [
    start("ann", "120", invite),
    start("ann", "90", invite),
    start("bob", "150", invite),
  ];
  await board.said(/^bob 150, ann 120$/m);
  for (const player of players) expect(await player.ended, player.output()).toBe(0);
  expect(board.output()).toMatch(/bob 150, ann 120\n$/);
});
