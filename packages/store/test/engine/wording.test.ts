import { MosaikError } from "@mosaik/primitives";
import { layout } from "@mosaik/primitives/internal";
import { expect, test } from "vitest";
import {
  frameOutcomeBytesMax,
  frameWritesMax,
  messageBytesMax,
  resultBytesMax,
  wordingBytesMax,
} from "../../src/config.ts";
import { resultLayout } from "../../src/engine/commands.ts";
import { memoryEngine } from "../../src/engine/engine.ts";
import { joinParts, splitParts } from "../../src/engine/frames.ts";
import { KeyspaceMachine } from "../../src/engine/machine.ts";
import { call, defineWrite } from "../../src/engine/operation.ts";
import { Registry } from "../../src/engine/registry.ts";
import { decodeFailure, encodeFailure, encodeWrite } from "../../src/engine/requests.ts";
import { builtInKinds } from "../../src/server/kinds.ts";

const peer = "ab".repeat(32);
const stamp = { now: 1_000, wallMs: 1_000 };
const stock = { name: "stock", kind: "test", codec: "raw" };
const [short, long] = ["sold out", "the item is sold out ".repeat(90)];

/** A machine whose one operation refuses with a message, and with as many bytes of data as it is asked for. */
function release(message: string) {
  const refuse = defineWrite<number, void>({
    name: "refuse",
    needs: "write",
    input: layout.uint(),
    output: layout.nothing,
    run: (_table, bytes) => {
      throw new MosaikError("REJECTED", message, { data: { item: "x".repeat(bytes) } });
    },
  });
  const registry = new Registry([...builtInKinds, { name: "test", operations: [refuse] }]);
  const host = { changed: () => {}, settled: () => {}, failed: () => {} };
  let machine = new KeyspaceMachine(memoryEngine(), registry, host);
  machine.apply({
    kind: "begin",
    ...stamp,
    instance: "first",
    after: 0,
    predecessor: { version: 0, longestLeaseMs: 0, longLocks: [] },
    capacity: { peer, bytes: 2 ** 30 },
    overheadBytes: 64,
  });
  return {
    send(sequence: number, count: number, dataBytes = 0) {
      const { epoch, version } = machine.head;
      const writes = joinParts(
        new Array(count).fill(encodeWrite([call(stock, refuse, dataBytes)])),
      );
      const frame = {
        session: new Uint8Array(8),
        sequence,
        settled: 0,
        epoch,
        sentAfterVersion: version,
        placedAfter: version,
        writes,
      };
      const result = machine.apply({ kind: "frame", ...stamp, peer, frame });
      if (typeof result === "string") throw new Error(`the frame was ${result}`);
      const compared = Buffer.from(layout.encode(resultLayout, result)).toString("base64");
      return { compared, errors: splitParts(result.outcomes).map(decodeFailure) };
    },
    restart(): void {
      using chunks = machine.snapshot();
      machine = new KeyspaceMachine(memoryEngine(), registry, host);
      for (const chunk of chunks) machine.restore(chunk);
    },
  };
}

test("releases agree on the result and cost of a refusal and of its repetition, and each gives its own message", () => {
  const [one, other] = [short, long].map((message) => {
    const node = release(message);
    const first = node.send(1, 10);
    node.restart();
    return [first, node.send(1, 10)].map(({ compared, errors }) => {
      expect(errors[9]?.message).toBe(`collection "stock": ${message}`);
      return compared;
    });
  });
  expect(one).toEqual(other);
});

test("the data of a refusal is still compared", () => {
  expect(release(short).send(1, 1, 1).compared).not.toBe(release(short).send(1, 1, 2).compared);
});

test("a full frame ends at the same write with every wording", () => {
  const [one, other] = [short, long].map(
    (message) => release(message).send(1, frameWritesMax, 8_000).errors.length,
  );
  expect(one).toBeLessThan(frameWritesMax);
  expect(one).toBe(other);
});

test("a session forgets the same answers with every wording, also across a snapshot", {
  tags: "slow",
}, () => {
  const sequences = [1, 101, 201, 301];
  for (const message of [short, long]) {
    const node = release(message);
    for (const sequence of sequences) {
      node.send(sequence, 100, 600);
      node.restart();
    }
    const codes = sequences.map((sequence) => node.send(sequence, 100, 600).errors[0]?.code);
    expect(codes).toEqual(["UNKNOWN_OUTCOME", "UNKNOWN_OUTCOME", "REJECTED", "REJECTED"]);
  }
});

test("a message is cut, even within a character, so that the outcomes of a frame fit into one message", () => {
  const outcome = encodeFailure(new MosaikError("REJECTED", "€".repeat(wordingBytesMax)));
  expect(decodeFailure(outcome)?.message).toMatch(/^€{682}.$/);
  expect(frameOutcomeBytesMax + resultBytesMax + frameWritesMax * wordingBytesMax).toBeLessThan(
    messageBytesMax,
  );
});
