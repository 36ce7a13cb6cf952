import type { TestContext } from "vitest";
import { terminalsOf } from "./terminals.ts";

/**
 * Does what "Your first queue" says: it kills a worker and then the data node, and checks that no mail is lost.
 *
 * @param command - runs the program of that page.
 * @param mdnsPort - a port that no other test uses, because they all run the same network.
 */
export async function checkMails(
  context: TestContext,
  command: readonly [string, ...string[]],
  mdnsPort: number,
): Promise<void> {
  const { expect } = context;
  const start = terminalsOf(context, command, mdnsPort);
  const [dataNode, first] = [start(), start("worker")];
  await first.said(/sent to user2@/);
  first.kill();
  const second = start("worker");
  await second.said(/sent to user3@/);

  dataNode.kill();
  await dataNode.ended;
  await start().said(/60 mails are in the queue/);
  await second.said(/sent to user7@/);

  const sent = `${first.output()}${second.output()}`.match(/(?<=user)\d+/g)?.map(Number) ?? [];
  expect(sent).toEqual(expect.arrayContaining([1, 2, 3, 4, 5, 6, 7]));
  expect(sent.filter((n) => n === 1)).toEqual([1]); // the restart has not added it again
}
