import { expect, test } from "vitest";
import { invoke } from "./invoke.ts";

const withEmpty = (line: string) => invoke(line.split(" ").map((word) => word.replace("''", "")));

test.each([
  "queues retry mails '' --yes",
  "queues cancel mails --key '' --yes",
  "queues remove mails --key='' --yes",
  "collections watch prices ''",
  "data drain --yes -- ''",
  "data move --lock '' --to jobs --yes",
  "functions call reset --all --peer ''",
])("`%s` is refused before it joins a network", async (line) => {
  expect(await withEmpty(line)).toMatchObject({
    exitCode: 2,
    err: expect.stringContaining("is an empty string"),
  });
});

test.each([
  "lock nightly -- echo ''",
  "collections watch prices -- echo ''",
  "topics pub door open '' --codec raw",
])("`%s` may pass an empty string on", async (line) => {
  expect((await withEmpty(line)).err).toContain("no network given");
});
