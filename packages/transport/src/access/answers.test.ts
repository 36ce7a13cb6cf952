import { digest, networkId, type PeerId } from "@mosaik/primitives";
import { World } from "@mosaik/testing";
import { describe, expect, it } from "vitest";
import { NodeGate } from "./gate.ts";
import type { Rule } from "./rules.ts";

/** A version of a peer's catalog entry. */
function peer(sequence = 0) {
  const id = digest("test", "peer") as PeerId; // any digest will do here
  return { peer: id, version: { epoch: 1, sequence } };
}

type Entry = ReturnType<typeof peer>;

function decide(rule: Rule<Entry>) {
  const world = new World({ seed: 1 });
  const reports: string[] = [];
  const gate = new NodeGate({
    network: networkId("test"),
    local: digest("test", "local") as PeerId,
    clock: world.clock(),
    log: { error: (message) => reports.push(message) },
  });
  return { world, allows: (entry: Entry) => gate.allows(entry, { rule }), reports };
}

describe("the decision about a peer", () => {
  it("is made at once by a synchronous rule, and only true allows", () => {
    const badEnds = [{ until: 1e15 }, { until: new Date("never") }];
    for (const answer of [true, false, undefined, "true", 1, {}, ...badEnds]) {
      const { allows, reports } = decide(() => answer as boolean); // callers in JavaScript return anything
      expect(allows(peer())).toBe(answer === true);
      expect(reports).toHaveLength(typeof answer === "boolean" ? 0 : 1);
    }
  });

  it("refuses while an asynchronous rule has not answered, and for good if it never does", async () => {
    const { world, allows, reports } = decide(() => new Promise(() => {}));
    expect(allows(peer())).toBe(false);
    await world.run(20_000);
    expect(allows(peer())).toBe(false);
    expect(reports).toHaveLength(1);
  });

  it("ends at its time, unless a renewed ticket has extended it", async () => {
    for (const isAsync of [false, true]) {
      const until = ({ version }: Entry) => ({ until: new Date((version.sequence + 1) * 10_000) });
      const { world, allows } = decide((info) =>
        isAsync ? Promise.resolve(until(info)) : until(info),
      );
      const started = world.clock().now();
      const allowed: boolean[] = [];
      const info = (sequence: number) => peer(started / 10_000 + sequence);
      allows(info(0));
      for (const [ms, sequence] of [
        [9_999, 0],
        [0, 1],
        [1, 1],
        [9_999, 1],
        [1, 1],
      ] as const) {
        await world.run(ms);
        allowed.push(allows(info(sequence)));
      }
      expect(allowed).toEqual([true, true, true, true, false]);
    }
  });

  it("is the last answer although the entry changes faster than the rule answers", async () => {
    let isBanned = false;
    let asked = 0;
    const { world, allows } = decide(async () => {
      asked++;
      const answer = !isBanned;
      await new Promise<void>((resolve) => void world.clock().after(1_000, resolve));
      return answer;
    });
    const changeFor = async (seconds: number, from: number): Promise<boolean[]> => {
      const allowed: boolean[] = [];
      for (let step = 0; step < seconds * 10; step++) {
        allowed.push(allows(peer(from + step)));
        await world.run(100);
      }
      return allowed;
    };
    expect((await changeFor(5, 0)).at(-1)).toBe(true);
    isBanned = true;
    expect((await changeFor(5, 100)).at(-1)).toBe(false);
    expect(asked).toBeLessThanOrEqual(10);
  });

  it("is made again for a new version of its entry, and stays until then", async () => {
    const { world, allows } = decide(async ({ version }) => version.sequence < 2);
    expect(allows(peer(0))).toBe(false);
    await world.run(1);
    expect(allows(peer(0))).toBe(true);
    expect(allows(peer(2))).toBe(true);
    await world.run(1);
    expect(allows(peer(2))).toBe(false);
  });
});
