import { type Layout, layout } from "@mosaik/primitives/internal";
import { type FrameFailure, frameFailureLayout, frameLayout, type WriteFrame } from "./frames.ts";
import type { Capacity } from "./head.ts";
import { collectionLayout, type EngineRef, keyLayout, type WriteLimits } from "./operation.ts";
import { withoutWording } from "./requests.ts";
import { type RecordsChange, recordsChangeFields } from "./spaces/records.ts";
import type { Key } from "./table.ts";

/** The time at which a data node proposed a command. This is the only way in which time enters the state. */
export interface Stamp {
  readonly now: number;
  readonly wallMs: number;
}

/** What a data node knows about the state that a restore has replaced. */
export interface ReplacedState {
  readonly version: number;
  /** Its locks whose leases were longer than the default, as far as the data node remembers their names. */
  readonly longLocks: readonly LongLock[];
  /** No lease of any other lock was longer than this or than the default, in milliseconds. */
  readonly longestLeaseMs: number;
  /** The data nodes that were drained at that version. It is absent if no state was replaced. */
  readonly drained?: readonly string[] | undefined;
}

/** A lock, with the duration for which its holder may rely on it without hearing of a restore. */
export interface LongLock {
  readonly collection: EngineRef;
  readonly key: Key;
  readonly leaseMs: number;
}

/** A command of the log. */
export type KeyspaceCommand =
  | TimedCommand
  /** Stores the capacity of a data node, and removes the capacities of the peers in `gone`. */
  | {
      readonly kind: "capacity";
      readonly capacity: Capacity;
      readonly gone: readonly string[];
    }
  /** Changes what the default space stores about the network. */
  | ({ readonly kind: "records" } & RecordsChange);

type TimedCommand = Stamp &
  (
    | ({ readonly kind: "frame"; readonly peer: string } & CheckedFrame)
    /** Advances the time, removes some expired entries, and carries out writes of the data node itself. */
    | { readonly kind: "tick"; readonly writes: readonly Uint8Array[] }
    /** Begins an epoch: the group was bootstrapped, restored or recovered, and so has a new `instance`. */
    | {
        readonly kind: "begin";
        readonly instance: string;
        /** The epoch that it follows. The command has no effect after another epoch. */
        readonly after: number;
        readonly predecessor: ReplacedState;
        /** The capacity of the leader. It is the quota until the other data nodes have stored theirs. */
        readonly capacity: Capacity;
        readonly overheadBytes: number;
        /** Whether this is a space other than the default space. Default: false. */
        readonly isNamedSpace?: boolean | undefined;
        /** The other spaces that exist. Default: none. */
        readonly spaces?: readonly string[] | undefined;
      }
  );

/**
 * A frame with the verdicts of the data node that has received it. Rights depend on tickets and on the time, so they
 * are checked once, before the log, and all data nodes apply the same verdicts.
 */
export interface CheckedFrame {
  readonly frame: WriteFrame;
  /**
   * The indexes of the writes that were refused, each with its outcome. Those writes are empty in
   * the frame.
   */
  readonly refused?: readonly (readonly [index: number, outcome: Uint8Array])[] | undefined;
  /** The indexes of the writes whose output must reveal no data. */
  readonly withoutOutput?: readonly number[] | undefined;
  /** The limits in the peer's tickets, if they have any. */
  readonly limits?: WriteLimits | undefined;
}

const stamp = { now: layout.float, wallMs: layout.float };
const capacity = layout.struct({
  peer: layout.text(),
  bytes: layout.uint(),
  reachableBytes: layout.optional(layout.uint()),
});

/** The layout of a command in the log. */
export const commandLayout: Layout<KeyspaceCommand> = layout.variant("kind", {
  frame: {
    ...stamp,
    peer: layout.text(),
    refused: layout.optional(layout.list(layout.tuple(layout.uint(), layout.bytes()))),
    withoutOutput: layout.optional(layout.list(layout.uint())),
    limits: layout.optional(
      layout.struct({
        quotaBytes: layout.optional(layout.uint()),
        maxLeaseMs: layout.optional(layout.uint()),
      }),
    ),
    frame: frameLayout,
  },
  tick: { ...stamp, writes: layout.list(layout.bytes()) },
  begin: {
    ...stamp,
    instance: layout.text(),
    after: layout.uint64,
    predecessor: layout.struct({
      version: layout.uint64,
      longLocks: layout.list(
        layout.struct({ collection: collectionLayout, key: keyLayout, leaseMs: layout.uint() }),
      ),
      longestLeaseMs: layout.uint(),
      drained: layout.optional(layout.list(layout.text())),
    }),
    capacity,
    overheadBytes: layout.uint(),
    isNamedSpace: layout.optional(layout.flag),
    spaces: layout.optional(layout.list(layout.text())),
  },
  capacity: {
    capacity,
    gone: layout.list(layout.text()),
  },
  records: recordsChangeFields,
});

/** What a command has done. */
export interface AppliedCommand {
  /** The joined outcomes of its first writes. The other writes did not fit into its entry, or are held up. */
  readonly outcomes: Uint8Array;
  /** The token of the reservation that the next write has to wait for, if there is one. */
  readonly heldUpBy?: number | undefined;
  /** The work that those writes have caused, in the units of budgets. */
  readonly cost: number;
}

/** What a command has done, or the reason why it was not applied. */
export type CommandResult = AppliedCommand | FrameFailure;

const comparedOutcomesLayout: Layout<Uint8Array> = {
  write: (writer, outcomes) => layout.rest.write(writer, withoutWording(outcomes)),
  read: (reader) => layout.rest.read(reader),
};

/**
 * The layout in which members compare their results. It leaves out the messages of refusals. Clients still get them,
 * because the data node that proposes a command takes the result straight from its own machine.
 */
export const resultLayout: Layout<CommandResult> = layout.either(
  frameFailureLayout,
  layout.struct({
    cost: layout.uint(),
    heldUpBy: layout.optional(layout.uint64),
    outcomes: comparedOutcomesLayout,
  }),
  (result) => typeof result === "string",
);
