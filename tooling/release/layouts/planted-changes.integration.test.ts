// Runs the check on the real sources, with changes that `plant.ts` makes while Node.js reads them.
import { spawnSync } from "node:child_process";
import { expect, it } from "vitest";
import { root } from "../src/workspace.ts";

type Change = readonly [file: string, before: string, after: string];

/** What the check prints about the changed sources. One run takes seconds, so it gets many changes at once. */
function check(changes: readonly Change[]): { status: number | null; problems: string[] } {
  const folder = "./tooling/release/layouts";
  const { status, stderr } = spawnSync(
    process.execPath,
    ["--conditions=mosaik-source", `--import=${folder}/plant.ts`, `${folder}/main.ts`, "--check"],
    { cwd: root, encoding: "utf8", env: { ...process.env, PLANTED: JSON.stringify(changes) } },
  );
  return { status, problems: stderr.split("\n\n").slice(0, -1) };
}

const stale = expect.stringContaining("report.txt is stale");
const entrySchema = "const entrySchema = v.object({";

it("changes that released code or data would not survive fail the check", () => {
  const { status, problems } = check([
    [
      "store/src/jobs/queue/operations/records/feed-record.ts",
      "heldBytes: counterLayout,\n  savedBytes: counterLayout,",
      "savedBytes: counterLayout,\n  heldBytes: counterLayout,",
    ],
    [
      "groups/src/storage/records.ts",
      ".position(term).u8(kinds.indexOf(kind))",
      ".u8(kinds.indexOf(kind)).position(term)",
    ],
    [
      "groups/src/raft/codec.ts",
      "(message.prevIndex).position(message.prevTerm)",
      "(message.prevTerm).position(message.prevIndex)",
    ],
    [
      "discovery/src/wire.ts",
      "v.tuple([label, offeredIds])",
      "v.tuple([label, offeredIds, whole])",
    ],
    ["discovery/src/wire.ts", entrySchema, `${entrySchema} region: label,`],
    [
      "discovery/src/wire.ts",
      'v.object({ kind: v.literal("prune") }),',
      '$& v.object({ kind: v.literal("nap") }),',
    ],
    ["store/src/engine/lock/operations.ts", "mayWait: layout.flag,", "$& isUrgent: layout.flag,"],
    [
      "store/src/engine/disk/disk-engine.ts",
      "readonly nextId: number;",
      "readonly freeId: number;",
    ],
    ["store/src/engine/head.ts", "export interface", "const hidden = () => layout.struct({});\n$&"],
    ["store/src/engine/quota.ts", "export ", "const hidden = () => new ByteWriter();\n$&"],
    [
      "store/src/replay/event-log/operations/blocks.ts",
      "sequence: counterLayout,\n      missingBefore: counterLayout,",
      "missingBefore: counterLayout,\n      sequence: counterLayout,",
    ],
    ["store/src/replay/view/samples.ts", "hasValues: layout.flag,", "$& isLast: layout.flag,"],
    ["primitives/src/values/packed/scalars.ts", "bytes.f64(timeMs);", "bytes.f64(-timeMs);"],
    ["store/src/replay/event-log/operations/record-operations.ts", "isRefused: layout.flag,", ""],
  ]);
  expect(status).toBe(1);
  for (const expected of [
    // A layout that has moved since the release, and then changes, is not recognised under its new name.
    /feedLayout (has changed|is gone)/,
    /^stored journal record version \d+ has changed/,
    /^wire raft message > <append> has changed/,
    /^message mosaik\/discovery\/entry\/1 > offers > \[] has changed.*tuple of 2.*tuple of 3/s,
    /> region is new, and required/,
    /<nap> is new, and released code refuses it/,
    /^operation lock.claim > input has changed.*a new level/,
    /Root > nextId is gone/,
    /head.ts:\d+ defines a format that the report cannot reach/,
    /quota.ts encodes by hand/,
    /recordedBlockLayout has changed/,
    /samplesLayout has changed/,
    /^wire packed value has changed/,
    /^operation log.record-round > output has changed/,
  ])
    expect(problems).toContainEqual(expect.stringMatching(expected));
});

it("a new optional field of a message only makes the report stale", () => {
  const { problems } = check([
    ["discovery/src/wire.ts", entrySchema, `${entrySchema} region: v.optional(label),`],
  ]);
  expect(problems).toEqual([stale]);
});
