import type { Clock } from "@mosaik/primitives";
import { expect, it } from "vitest";
import type { HashRecord } from "../raft/log.ts";
import { StateHasher } from "./state-hasher.ts";
import { StateScans } from "./state-scans.ts";

/** Records a state whose hash takes several steps, makes a change, and returns the hashes that follow. */
function hashesAfter(change: (replica: { position: number; plainState: Uint8Array }) => void) {
  const due: (() => void)[] = [];
  const after = (ms: number, run: () => void) => {
    if (ms === 0) due.push(run);
    return { cancel: () => {} };
  };
  const replica = {
    position: 64,
    plainState: new Uint8Array(200_000),
    scans: new StateScans(),
    fingerprint: () => undefined,
  };
  const hashes: HashRecord[] = [];
  new StateHasher({
    replica,
    clock: { after } as unknown as Clock, // the hasher only sets timers
    isBusy: () => false,
    runScans: () => {},
    hashed: (record) => hashes.push(record),
    failed: () => expect.unreachable(),
  }).advanced();
  replica.scans.finish();
  expect(hashes).toEqual([]);
  change(replica);
  for (const run of due) run();
  return hashes;
}

it("commands neither wait for a hash nor get into it", () => {
  const hashes = hashesAfter((replica) => replica.plainState.fill(++replica.position));
  expect(hashes).toMatchObject([{ position: 64 }]);
  expect(hashes).toEqual(hashesAfter(() => {}));
});

it("the hash of a state that has been replaced is dropped", () => {
  expect(
    hashesAfter((replica) => Object.assign(replica, { plainState: new Uint8Array() })),
  ).toEqual([]);
});
