// Which code is pure, and which touches the real world. Entries are files, or folders that end in "/";
// the longest one that fits a file counts. Code that stands in neither list performs effects through
// ports. A file that moves takes its entry with it.

/**
 * Pure code: synchronous and deterministic, with the packages and files that it may import at run
 * time. It may also import pure files, files that do nothing a pure one must not, and all types.
 * The name of a package includes its `/internal`.
 */
export const pure: Readonly<Record<string, readonly string[]>> = {
  "packages/discovery/src/catalog/catalog.ts": ["@mosaik/primitives"],
  "packages/discovery/src/catalog/entry.ts": ["@mosaik/primitives", "@mosaik/transport"],
  "packages/discovery/src/catalog/snapshot.ts": ["@mosaik/primitives"],
  "packages/discovery/src/catalog/sync-session.ts": ["@mosaik/primitives"],
  "packages/discovery/src/gossip/broadcast.ts": ["@mosaik/primitives"],
  "packages/discovery/src/partial/selectors.ts": ["@mosaik/primitives"],
  "packages/discovery/src/preferred-peers.ts": ["@mosaik/primitives"],
  "packages/functions/src/caller/choice.ts": ["@mosaik/primitives"],
  "packages/functions/src/caller/handler-clock.ts": [],
  "packages/functions/src/frame-writer.ts": ["@mosaik/primitives"],
  "packages/functions/src/frames.ts": ["@mosaik/primitives", "@mosaik/transport"],
  "packages/functions/src/handler/overload-policy.ts": [],
  "packages/groups/src/storage/write-buffers.ts": ["@mosaik/primitives"],
  "packages/groups/src/peers/frames.ts": ["@mosaik/primitives", "@mosaik/transport"],
  "packages/groups/src/replica/replica.ts": ["@mosaik/primitives", "@mosaik/transport"],
  "packages/groups/src/replica/sessions.ts": ["@mosaik/primitives", "@mosaik/transport"],
  "packages/groups/src/peers/dialing.ts": ["@mosaik/primitives", "@mosaik/transport"],
  "packages/groups/src/snapshots/chunk-scheduler.ts": ["@mosaik/primitives", "@mosaik/transport"],
  "packages/groups/src/snapshots/snapshot-file.ts": ["@mosaik/primitives", "@mosaik/transport"],
  "packages/groups/src/machine/plain-state/": ["@mosaik/primitives"],
  "packages/groups/src/raft/": ["@mosaik/primitives"],
  "packages/groups/src/storage/records.ts": ["@mosaik/primitives"],
  "packages/groups/src/storage/recovery.ts": ["@mosaik/primitives"],
  "packages/store/src/engine/": ["@mosaik/primitives", "sorted-btree", "valibot"],
  // It uses `Sessions`, which is pure code of the groups.
  "packages/store/src/engine/machine.ts": ["@mosaik/groups", "@mosaik/primitives"],
  "packages/store/src/server/kinds.ts": [],
  "packages/store/src/server/placement/planner/": ["@mosaik/primitives", "valibot"],
  "packages/store/src/server/queue-kind.ts": [],
  "packages/mosaik/src/operations/connectivity.ts": ["@mosaik/primitives"],
  // These two use the names by which spaces appear in the catalog and among the groups.
  // The verdict also uses the definitions of the problems that it explains.
  "packages/mosaik/src/operations/health/": [
    "@mosaik/discovery",
    "@mosaik/groups",
    "@mosaik/streams",
    "@mosaik/transport",
    "@mosaik/store",
    "@mosaik/primitives",
  ],
  "packages/mosaik/src/operations/snapshot/": ["@mosaik/store", "@mosaik/primitives"],
  "packages/primitives/src/binary/": [
    "packages/primitives/src/bytes.ts",
    "packages/primitives/src/codec/cbor.ts",
    "packages/primitives/src/codec/codec.ts",
    "packages/primitives/src/limits/owned-bytes.ts",
  ],
  "packages/transport/src/connections/coordinates.ts": ["@mosaik/primitives"],
  "packages/transport/src/connections/half-open.ts": [],
  "packages/transport/src/connections/handshake.ts": ["@mosaik/primitives"],
  "packages/transport/src/connections/congestion-window.ts": [],
  "packages/transport/src/connections/liveness.ts": [],
  "packages/transport/src/credit.ts": [],
  "packages/transport/src/diagnostics/access.ts": ["@mosaik/primitives"],
  "packages/transport/src/diagnostics/delta.ts": ["@mosaik/primitives"],
  "packages/transport/src/framing.ts": ["@mosaik/primitives"],
  "packages/streams/src/consumer/subscribe-retry.ts": ["@mosaik/primitives"],
  "packages/streams/src/producer/assigning/lane-queue.ts": [],
  "packages/streams/src/producer/assigning/work-queue.ts": ["@mosaik/primitives"],
  "packages/streams/src/producer/lag-policies.ts": [],
  "packages/streams/src/producer/assigning/member-circuits.ts": ["@mosaik/primitives"],
  "packages/streams/src/work/credit-ledger.ts": ["@mosaik/primitives"],
  "packages/streams/src/work/failed-batch.ts": [],
  "packages/streams/src/work/handler-times.ts": [],
  "packages/streams/src/work/parcel-queue.ts": [],
  "packages/streams/src/work/room.ts": [],
  "packages/streams/src/producer/pack-writer.ts": ["@mosaik/transport"],
  "packages/streams/src/producer/send-budget.ts": [],
  "packages/streams/src/producer/subscription-plan.ts": ["@mosaik/primitives"],
  "packages/streams/src/producer/send-queue.ts": ["@mosaik/transport"],
  "packages/streams/src/items/outgoing-queue.ts": [],
};

/** Code within a pure folder that is not pure, and performs effects through ports. */
export const withEffects: readonly string[] = [
  "packages/store/src/engine/disk/",
  "packages/store/src/engine/wire.ts",
];

/**
 * True for the operations that data nodes run. They are pure without being listed, because their names tell: the file
 * is called `operations.ts` or `*-operations.ts`, or lies in a folder `operations/`.
 */
export function isOperation(path: string): boolean {
  return /^packages\/store\/src\/.*\boperations(\.ts$|\/)/.test(path);
}

/** The packages that operations may import at run time. */
export const operationImports: readonly string[] = ["@mosaik/primitives", "valibot"];

/** Adapters: code that touches Node, the browser, real time or randomness. Only adapters may. */
export const adapters: readonly string[] = [
  // These libraries pass and expect dates of the real clock.
  "packages/adapters/src/express-rate-limit/",
  "packages/adapters/src/express-session/",
  "packages/cli/", // a program
  "packages/discovery/src/tickets/", // JWTs, by `jose`
  "packages/groups/src/backup/node/",
  "packages/groups/src/storage/memory/",
  "packages/groups/src/storage/node/",
  "packages/store/src/engine/disk/memory/",
  "packages/store/src/engine/disk/node/",
  "packages/store/src/jobs/thread/node/",
  "packages/mosaik/src/nodejs/",
  "packages/mosaik/src/shutdown/signals.ts",
  "packages/mosaik/src/testing/real-work.ts", // watches real timers and requests
  "packages/mosaik/src/testing/state-checks.ts", // shows values as Node.js does
  "packages/mosaik/src/testing/view-checks.ts", // compares instances by how Node.js shows them
  "packages/mosaik/src/operations/serve/",
  "packages/primitives/src/system/",
  "packages/primitives/src/storage/memory/",
  "packages/primitives/src/storage/node/",
  "packages/testing/src/node/",
  "packages/testing/src/scenario-suite.ts", // reads scenarios from files
  "packages/testing/src/macrotask.ts", // virtual time moves between real turns of the event loop
  "packages/transport/src/libp2p/",
  "packages/transport/src/memory/",
];

/** Code that may choose adapters, as defaults for instance. All other code takes ports as parameters. */
export const choosers: readonly string[] = [
  "packages/groups/src/service.ts",
  "packages/groups/src/snapshot.ts",
  "packages/mosaik/",
  "packages/testing/src/world.ts",
  "packages/transport/src/node.ts",
];

/** The only code that may import libp2p. */
export const libp2p: readonly string[] = ["packages/transport/src/libp2p/"];
