import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { checkMails } from "./check-mails.ts";
import { checkQuickstart } from "./check-quickstart.ts";

const commandOf = (file: string) =>
  [process.execPath, "--conditions=mosaik-source", join(import.meta.dirname, file)] as const;

test.each([
  ["README.md", "hello-stream.ts"],
  ["README.md", "seats.ts"],
  ["README.md", "sales.ts"],
  ["docs/start.md", "hello-stream.ts"],
  ["docs/start.md", "quickstart.ts"],
  ["packages/mosaik/README.md", "quickstart.ts"],
  ["docs/learn/first-queue.md", "mails.ts"],
])("%s shows %s, letter for letter", (page, program) => {
  const read = (...path: string[]) => readFileSync(join(import.meta.dirname, ...path), "utf8");
  expect(read("..", page)).toContain(`\n${read(program)}\`\`\``);
});

test("no reading is lost when one converter is killed, nor when both are", (context) =>
  checkQuickstart(context, commandOf("quickstart.ts"), 45_391));

test("no mail is lost when a worker is killed, nor when the data node is", (context) =>
  checkMails(context, commandOf("mails.ts"), 45_356));
