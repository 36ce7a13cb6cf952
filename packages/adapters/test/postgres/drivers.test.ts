import { expect, it, vi } from "vitest";
import { senderOf } from "../../src/postgres/drivers.ts";

it("a lazy query starts before the caller can commit", () => {
  const then = vi.fn();
  void senderOf("add()", () => ({ then })).send("INSERT");
  expect(then).toHaveBeenCalledOnce();
});

it.each(["query", "unsafe"])(
  "a statement for Drizzle goes straight to its driver's %s()",
  (method) => {
    const driver = vi.fn(async () => {});
    const transaction = { execute: async () => {}, session: { client: { [method]: driver } } };
    void senderOf("add()", transaction).send("INSERT");
    expect(driver).toHaveBeenCalledExactlyOnceWith("INSERT");
  },
);

it("a commit of Prisma waits for the statements of its own transaction, and for no others", async () => {
  const committed: string[] = [];
  const engine = {
    transaction: async (_action: string, _headers: object, { id }: { id: string }) =>
      committed.push(id),
  };
  const answer = Promise.withResolvers<void>();
  const transaction = {
    $executeRawUnsafe: () => answer.promise,
    _engine: engine,
    [Symbol.for("prisma.client.transaction.id")]: "own",
  };
  void senderOf("add()", transaction).send("INSERT");
  const commits = ["own", "other"].map((id) => engine.transaction("commit", {}, { id }));
  expect(committed).toEqual(["other"]);
  answer.resolve();
  await Promise.all(commits);
  expect(committed).toEqual(["other", "own"]);
});
