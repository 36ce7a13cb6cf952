import { expect, test } from "vitest";
import { z } from "zod";
import {
  defineEventLog,
  defineQueue,
  failureNoticeSchema,
  PermanentError,
  silentLogger,
} from "../src/index.ts";
import { createTestNode } from "../src/testing.ts";

const Mails = defineQueue("mails", { schema: z.string() });

function fail(): never {
  throw new PermanentError("no mailbox", { cause: new Error("refused") });
}

async function first<Item>(items: AsyncIterable<Item>): Promise<Item | undefined> {
  for await (const item of items) return item;
  return undefined;
}

function expectHiddenStack(
  snapshot: { readonly error?: string | undefined; readonly errorStack?: string } | undefined,
): void {
  expect(snapshot?.error).toMatch(/no mailbox\nCaused by: Error: refused$/);
  expect(snapshot?.errorStack).toMatch(/no mailbox\n +at .*error-stacks\.test\.ts/);
  expect(JSON.stringify(snapshot)).not.toContain("error-stacks.test.ts");
}

test("a job, its attempts, its steps and its failure notice keep their stacks out of JSON", async () => {
  await using node = await createTestNode({ log: silentLogger });
  const Failures = defineQueue("failures", { schema: failureNoticeSchema });
  const [mails, failures] = [await node.open(Mails), await node.open(Failures)];
  await mails.sendFailuresTo(Failures);
  mails.work((_, run) => run.step("send", fail), { steps: ["send"] });
  const { id } = await mails.add("ann", { id: "ann" });
  await expect(mails.waitFor(id)).rejects.toMatchObject({
    data: { error: expect.stringMatching(/^(?!.*\n +at ).*refused$/s) },
  });
  expectHiddenStack(await mails.get(id));
  expectHiddenStack(await mails.add("ann", { id }));
  expectHiddenStack(await first(mails.jobs("failed")));
  expectHiddenStack((await mails.attempts(id))[0]);
  expectHiddenStack((await mails.steps(id))[0]);
  const notice = await first(failures.jobs("waiting"));
  expect(notice?.value?.error).toBe((await mails.get(id))?.error);
});

test("a parent gets the error of its child without stacks", async () => {
  await using node = await createTestNode({ log: silentLogger });
  const Parents = defineQueue("parents", { schema: z.string(), result: z.string() });
  const parents = await node.open(Parents);
  (await node.open(Mails)).work(fail);
  parents.work(
    async (to, run) => {
      const child = await run.startChild("mail", Mails, to);
      return run.waitForChild(child).then(String, (error) => error.data.error);
    },
    { steps: ["mail"] },
  );
  expect(await parents.waitFor(await parents.add("ann"))).toBe(
    "PermanentError: no mailbox\nCaused by: Error: refused",
  );
});

test("the dead letter of an event keeps its stack out of JSON", async () => {
  await using node = await createTestNode({ log: silentLogger });
  const sales = await node.open(defineEventLog("sales", { schema: z.string() }));
  sales.work("billing", fail);
  await sales.append("a book");
  await node.advance(1_000);
  expectHiddenStack(await first(sales.consumerGroup("billing").deadLetters()));
});
