import { jsonCodec, superjsonCodec } from "@mosaik/primitives";
import { decodeUtf8, encodeUtf8 } from "@mosaik/primitives/internal";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { defineRawMachine } from "../machine/raw-machine.ts";
import { encodeCommandFrames } from "../peers/frames.ts";
import type { RaftEntry } from "../raft/log.ts";
import { Replica } from "./replica.ts";

// A bundler may give the application another copy of this class than the node has.
const secondCopy = new URL("../machine/state-machine.ts?copy", import.meta.url).href;
const { Rejection }: typeof import("../machine/state-machine.ts") = await import(secondCopy);

const codecs = { commandCodec: superjsonCodec, resultCodec: superjsonCodec };

const { "~raw": Register } = defineRawMachine("register", {
  ...codecs,
  create: () => {
    const values: (number | string)[] = [];
    return {
      apply: (value: number | string, { position }) => {
        if (value === "refuse") throw new Rejection("no");
        if (value === "mimic") throw new Rejection("the machine threw");
        if (value === "promise") return Promise.resolve() as unknown as { at: number };
        if (value === "throw") throw new TypeError(`${position}`);
        if (value === "revoked") {
          const { proxy, revoke } = Proxy.revocable({}, {});
          revoke();
          throw proxy;
        }
        if (value === "function") return (() => {}) as unknown as { at: number };
        values.push(value);
        return { at: values.length };
      },
      query: (_: "all") => values,
      snapshot: () => values.map((value) => encodeUtf8(JSON.stringify(value))),
      restore: (chunk) => {
        values.push(JSON.parse(decodeUtf8(chunk)) as number | string);
      },
      fingerprint: () => encodeUtf8(JSON.stringify(values)),
    };
  },
});

const thrown: unknown[] = [];
const replica = () => new Replica(Register, (error) => thrown.push(error));

type Chunks = Iterable<Uint8Array | undefined>;

function chunksOf(chunks: Chunks): Uint8Array[] {
  return [...chunks].filter((chunk) => chunk !== undefined);
}

function restore(into: ReturnType<typeof replica>, chunks: Chunks, position = 0): boolean {
  const restoring = into.startRestore(position);
  const isTaken = (chunk: Uint8Array): boolean => [...restoring.take(chunk)].every(Boolean);
  return chunksOf(chunks).every(isTaken) && restoring.finish();
}

function entry(index: number, sequence: number, ...values: readonly unknown[]): RaftEntry {
  const commands = values.map((value) => Register.command.codec.encode(value as number));
  const frame = { session: "12345678", sequence, settled: 0, sentAfterPosition: 0, commands };
  const [data = new Uint8Array()] = encodeCommandFrames([frame]);
  return { index, term: 1, kind: "command", data, configuration: undefined };
}

describe("a replica", () => {
  it("returns the machine's result of a command", () => {
    expect(replica().apply(entry(1, 1, 5, 6))).toEqual({
      position: 1,
      session: "12345678",
      sequence: 1,
      verdict: "fresh",
      outcomes: [
        { kind: "result", result: { at: 1 } },
        { kind: "result", result: { at: 2 } },
      ],
    });
  });

  it("tells the commands that the machine rejects from those that it fails on, and continues", () => {
    const one = replica();
    const outcomes = one.apply(entry(1, 1, "refuse", "throw", "function", 7))?.outcomes;
    expect(outcomes).toEqual([
      { kind: "rejected", reason: "no" },
      { kind: "failed", reason: "the machine threw" },
      { kind: "lost-result" },
      { kind: "result", result: { at: 1 } },
    ]);
  });

  it("fails a command on which the machine throws a value that cannot be inspected", () => {
    const { outcomes } = new Replica(Register, () => {}).apply(entry(1, 1, "revoked")) ?? {};
    expect(outcomes).toEqual([{ kind: "failed", reason: "the machine threw" }]);
  });

  it("tells a failure from a refusal when it answers a repeated command from a snapshot", () => {
    const [one, other] = [replica(), replica()];
    const { outcomes = [] } = one.apply(entry(1, 1, "refuse", "throw", "promise", "mimic")) ?? {};
    expect(outcomes.map(({ kind }) => kind)).toEqual(["rejected", "failed", "failed", "rejected"]);
    const sink = other.startRestore(1);
    for (const chunk of chunksOf(one.snapshot()))
      expect([...sink.take(chunk)]).not.toContain(false);
    expect(sink.finish()).toBe(true);
    expect(other.apply(entry(2, 1, "refuse", "throw", "promise", "mimic"))?.verdict).toBe(
      "duplicate",
    );
    expect(other.findApplied("12345678", 1)).toMatchObject({ outcomes });
  });

  it("hashes a failure as a rejection, and stores it with the words that every release uses", () => {
    const [failing, refusing] = [replica(), replica()];
    failing.apply(entry(1, 1, "throw", "promise"));
    refusing.apply(entry(1, 1, "refuse", "refuse"));
    expect(failing.results).toEqual(refusing.results);
    const stored = new TextDecoder().decode(chunksOf(failing.snapshot())[0]);
    expect(stored).toContain("the machine threw");
    expect(stored).toContain(
      '`apply` of the machine "register" must be synchronous, so that all members change their states in the same order: await what it needs before you call execute(), and put that into the command',
    );
  });

  it("skips entries that are not commands, and invalid commands", () => {
    const one = replica();
    const noop: RaftEntry = { ...entry(1, 1, 1), kind: "noop", data: new Uint8Array(0) };
    expect(one.apply(noop)).toBeUndefined();
    expect(one.apply({ ...entry(2, 1, 1), data: Uint8Array.of(9) })).toBeUndefined();
    expect(one.position).toBe(2);
  });

  it("applies a retried command once and remembers its result, also in a snapshot", () => {
    const one = replica();
    one.apply(entry(1, 1, 5));
    expect(one.apply(entry(2, 1, 5))?.verdict).toBe("duplicate");
    const two = replica();
    expect(restore(two, one.snapshot(), one.position)).toBe(true);
    expect(two.position).toBe(2);
    expect(two.findApplied("12345678", 1)).toEqual({
      position: 1,
      session: "12345678",
      sequence: 1,
      verdict: "fresh",
      outcomes: [{ kind: "result", result: { at: 1 } }],
    });
    expect(two.findApplied("12345678", 2)).toBe("unseen");
    expect(two.query("all")).toEqual([5]);
  });

  it("has the same state hashes as another replica with the same entries, with or without a snapshot", {
    tags: "slow",
  }, () => {
    const kinds = fc.constantFrom<unknown>(1, "x", "refuse", "throw", null);
    fc.assert(
      fc.property(fc.array(kinds, { minLength: 256, maxLength: 300 }), fc.nat(255), (all, at) => {
        const one = replica();
        let two = replica();
        all.forEach((value, index) => {
          if (index === at) {
            const next = replica();
            expect(restore(next, two.snapshot(), two.position)).toBe(true);
            two = next;
          }
          one.apply(entry(index + 1, index + 1, value));
          two.apply(entry(index + 1, index + 1, value));
        });
        expect(one.results.position).toBe(all.length);
        expect([two.results, two.fingerprint()]).toEqual([one.results, one.fingerprint()]);
      }),
      { numRuns: 20 },
    );
  });

  it("has another fingerprint than a machine with the same results and another state", () => {
    const [one, two] = [replica(), replica()];
    for (let index = 1; index <= 256; index++) {
      one.apply(entry(index, index, index));
      two.apply(entry(index, index, index === 9 ? 0 : index));
    }
    expect(two.results).toEqual(one.results);
    expect(two.fingerprint()).not.toBe(one.fingerprint());
  });

  it("refuses a snapshot that was truncated or changed in its head", () => {
    const [chunk = new Uint8Array(0)] = chunksOf(replica().snapshot());
    expect(restore(replica(), [chunk.subarray(0, chunk.byteLength - 1)])).toBe(false);
    expect(restore(replica(), [])).toBe(false);
    expect(restore(replica(), [jsonCodec.encode("nonsense")])).toBe(false);
  });

  it("captures the state at the time of the call, also if it is read after later commands", {
    tags: "slow",
  }, () => {
    const frames = fc.array(fc.constantFrom<unknown>(1, "x", "refuse"), { maxLength: 20 });
    fc.assert(
      fc.property(frames, frames, (before, after) => {
        const one = replica();
        for (const value of before) one.apply(entry(one.position + 1, one.position + 1, value));
        const then = [...one.query("all")];
        const chunks = one.snapshot();
        for (const value of after) one.apply(entry(one.position + 1, one.position + 1, value));
        const two = replica();
        expect(restore(two, chunks, before.length)).toBe(true);
        expect(two.query("all")).toEqual(then);
        expect(two.findApplied("12345678", before.length + 1)).toBe("unseen");
        for (const value of after) two.apply(entry(two.position + 1, two.position + 1, value));
        expect([...two.snapshot()]).toEqual([...one.snapshot()]);
      }),
    );
  });

  it("reads a generator of chunks before it applies the next command", () => {
    const { "~raw": Lazy } = defineRawMachine("lazy", {
      ...codecs,
      create: () => {
        const values: number[] = [];
        return {
          apply: (value: number) => void values.push(value),
          query: (_: "all") => values,
          *snapshot() {
            yield encodeUtf8(JSON.stringify(values)); // runs after the call
          },
          restore: () => {},
        };
      },
    });
    const one = new Replica(Lazy, (error) => thrown.push(error));
    one.apply(entry(1, 1, 5));
    const before = chunksOf(one.snapshot());
    const early = one.snapshot();
    one.apply(entry(2, 2, 6));
    expect(chunksOf(early)).toEqual(before);
  });

  it.runIf("Buffer" in globalThis)(
    "takes a snapshot of a machine that reuses one Buffer for its chunks",
    () => {
      const { "~raw": Thrifty } = defineRawMachine("thrifty", {
        ...codecs,
        create: () => ({
          apply: () => {},
          query: () => {},
          *snapshot() {
            const buffer = Buffer.alloc(1);
            for (const byte of [1, 2, 3]) yield buffer.fill(byte);
          },
          restore: () => {},
        }),
      });
      expect(chunksOf(new Replica(Thrifty, () => {}).snapshot())).toHaveLength(1);
    },
  );

  it("keeps its state if a snapshot is invalid or the machine refuses it", () => {
    const [one, two] = [replica(), replica()];
    one.apply(entry(1, 1, 5));
    two.apply(entry(1, 1, 6));
    two.apply(entry(2, 2, 7));
    const [chunk = new Uint8Array(0)] = chunksOf(two.snapshot());
    expect(restore(one, [chunk.subarray(0, chunk.byteLength - 1)])).toBe(false);
    const changed = chunk.slice();
    changed[chunk.byteLength - 1] = 0x7b; // a brace is not a number
    expect(() => restore(one, [changed])).toThrow(SyntaxError);
    expect([one.position, one.query("all")]).toEqual([1, [5]]);
    expect(one.findApplied("12345678", 2)).toBe("unseen");
  });
});
