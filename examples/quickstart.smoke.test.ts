import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { killExamples, startExample } from "./start-example.ts";

const file = join(import.meta.dirname, "quickstart.ts");

test.each(["README.md", "docs/start.md"])("%s shows this program, letter for letter", (page) => {
  const text = readFileSync(join(import.meta.dirname, "..", page), "utf8");
  expect(text).toContain(`\`\`\`ts\n${readFileSync(file, "utf8")}\`\`\``);
});

test("no mail is lost when a worker is killed, nor when the data node is", async () => {
  const home = mkdtempSync(join(tmpdir(), "mosaik-quickstart-"));
  onTestFinished(() => {
    killExamples();
    rmSync(home, { recursive: true, force: true, maxRetries: 5 });
  });
  // Other tests run the same program, so this one has its own mDNS port and its own register of data nodes.
  const variables = { HOME: home, USERPROFILE: home, MOSAIK_MDNS: "45356" };
  const start = (...args: string[]) => startExample(file, args, variables, home, process.execPath);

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
});
