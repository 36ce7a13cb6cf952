import { spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "vitest";
import { followProcess } from "./start-example.ts";

/**
 * Does what the quickstart says: it kills a worker and then the data node, and checks that no mail is lost.
 *
 * @param command - runs the program of the quickstart.
 * @param mdnsPort - a port that no other test uses, because they all run the same network.
 */
export async function checkQuickstart(
  { expect, onTestFinished }: TestContext,
  [program, ...flags]: readonly [string, ...string[]],
  mdnsPort: number,
): Promise<void> {
  // The register of data nodes is in the home folder.
  const home = mkdtempSync(join(tmpdir(), "mosaik-quickstart-"));
  onTestFinished(() => rmSync(home, { recursive: true, force: true, maxRetries: 5 }));
  const env = { ...process.env, HOME: home, USERPROFILE: home, MOSAIK_MDNS: String(mdnsPort) };
  const start = (...args: string[]) => {
    const started = followProcess(spawn(program, [...flags, ...args], { cwd: home, env }));
    onTestFinished(async () => {
      started.kill();
      await started.ended;
    });
    return started;
  };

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
