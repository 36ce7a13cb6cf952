import { MosaikError } from "@mosaik/primitives";
import { World } from "@mosaik/testing";
import { describe, expect, test } from "vitest";
import { WriteSession } from "../../src/client/write-session.ts";
import type { WriteFrame } from "../../src/engine/frames.ts";
import type { KeyspaceLink } from "../../src/engine/wire.ts";

const outage = new MosaikError("UNAVAILABLE", "no data node answers");

/** A session that has sent one write at version 10. Its transmissions have the ids 1, 2 and so on. */
async function sendFirstWrite() {
  const world = new World({ seed: 1 });
  const position = { epoch: 1, version: 10 };
  const sent: WriteFrame[] = [];
  const failures: unknown[] = [];
  const link: Pick<KeyspaceLink, "send"> = {
    send: (message) => {
      if (message.kind === "write") sent.push(message.frame);
      return true;
    },
  };
  const session = new WriteSession(
    {
      clock: world.clock(),
      random: world.random("session"),
      link: () => link as KeyspaceLink, // a session only sends
      position: () => position,
      explain: () => outage,
      waitedMs: () => 0,
    },
    () => sent.length + 1,
    { holdsUp: () => false, add: () => {} },
  );
  const write = (): Promise<void> => {
    const failed = (error: unknown): void => void failures.push(error);
    session.add({
      bytes: Uint8Array.of(1),
      deadlineMs: 1,
      signal: undefined,
      answered: () => {},
      failed,
    });
    return world.run(1);
  };
  const reconnect = (): Promise<void> => {
    session.detached();
    session.resume();
    return world.run(1);
  };
  await write();
  position.version = 20;
  return { world, session, sent, failures, write, reconnect };
}

describe("a write that may have been applied", () => {
  test("is sent again with its first number and its first version", async () => {
    const { sent, reconnect } = await sendFirstWrite();
    await reconnect();
    expect(sent).toEqual([sent[0], sent[0]]);
  });

  test("keeps later writes from settling it, or from reopening a forgotten session", async () => {
    const { sent, write } = await sendFirstWrite();
    await write();
    expect(sent[1]).toMatchObject({ sequence: 2, settled: 0, sentAfterVersion: 10 });
  });

  test.each<[string, (session: WriteSession) => void]>([
    ["its session is forgotten", (session) => session.notWritten(2, "forgotten")],
    ["the key space is restored", (session) => session.epochChanged()],
  ])("has an unknown outcome and is not sent again once %s", async (_, happen) => {
    const { session, sent, failures, reconnect } = await sendFirstWrite();
    await reconnect();
    happen(session);
    await reconnect();
    expect(failures).toMatchObject([{ code: "UNKNOWN_OUTCOME" }]);
    expect(sent).toHaveLength(2);
  });
});

test("a write whose only transmission has met a forgotten session is sent again as a new write", async () => {
  const { world, session, sent, failures } = await sendFirstWrite();
  session.notWritten(1, "forgotten");
  await world.runUntil(() => sent.length === 2);
  expect([sent[1]?.sentAfterVersion, failures]).toEqual([20, []]);
});

test.each([
  ["uncertain", "UNKNOWN_OUTCOME"],
  ["refused", "UNAVAILABLE"],
] as const)(
  "a write whose transmission was %s fails with %s in an outage",
  async (failure, code) => {
    const { session, failures } = await sendFirstWrite();
    session.notWritten(1, failure);
    session.failAll(outage);
    expect(failures).toMatchObject([{ code }]);
  },
);
