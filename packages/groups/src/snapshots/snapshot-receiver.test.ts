import { silentLogger } from "@mosaik/primitives";
import { systemSha256 } from "@mosaik/primitives/system";
import { World } from "@mosaik/testing";
import { expect, test } from "vitest";
import { type InstanceId, memberId } from "../raft/membership.ts";
import type { InstallSnapshot } from "../raft/messages.ts";
import { VolatileLog } from "../storage/memory/memory-storage.ts";
import { SnapshotReceiver } from "./snapshot-transfer.ts";

const leader = memberId("a", "1");
const message: InstallSnapshot = {
  kind: "snapshot",
  instance: "one" as InstanceId, // any text is one
  term: 1,
  meta: { index: 10, term: 1, configuration: { members: [] }, configurationIndex: 1 },
};

test("an offer of a snapshot that the member has is answered again, since the first reply may be lost", () => {
  const installed: unknown[] = [];
  const receiver = new SnapshotReceiver({
    storage: new VolatileLog("1", () => {}),
    clock: new World({ seed: 1 }).clock(),
    hash: systemSha256,
    log: silentLogger,
    send: () => {},
    keepsState: true,
    providers: () => [],
    isNeeded: () => false,
    mayOffer: () => true,
    install: (from, offered) => installed.push([from, offered]),
    storageFailed: () => {},
  });
  const sizes = { bytes: 100, chunks: 1, firstChunk: 0 };
  receiver.offered(leader, {
    kind: "snapshot-offer",
    message,
    ...sizes,
    hashes: new Uint8Array(32),
  });
  expect(installed).toEqual([[leader, message]]);
});
