import { type Collections, collections } from "@mosaik/collections";
import { type AddressBook, type Discovery, discovery } from "@mosaik/discovery";
import { type Functions, functions } from "@mosaik/functions";
import {
  type Elections,
  elections,
  type Groups,
  groups,
  type LogStorage,
  type Schedules,
  schedules,
} from "@mosaik/groups";
import type { StoredIdentity } from "@mosaik/primitives";
import {
  type BlockStorage,
  type CheckpointStorage,
  type History,
  history,
  type Views,
  views,
} from "@mosaik/store";
import { type Streams, streams } from "@mosaik/streams";
import { type DiagnosticsOptions, diagnostics, type ServiceFactories } from "@mosaik/transport";
import type { DiagnosticsService } from "@mosaik/transport/diagnostics";

/** The services of a node that was not told which to run. */
export interface AllServices {
  /** The peers of the network. */
  readonly discovery: Discovery;
  /** Streams: produce and consume. */
  readonly streams: Streams;
  /** Functions: serve and call. */
  readonly functions: Functions;
  /** Replicated state machines. */
  readonly groups: Groups;
  /** Runs a function on one of all nodes that ask for it. */
  readonly elect: Elections;
  /** Runs a function at the times of a cron expression, on one of all nodes that ask for it. */
  readonly schedule: Schedules;
  /** Shared collections. */
  readonly collections: Collections;
  /** The history of streams. */
  readonly history: History;
  /** State that is folded from streams. */
  readonly views: Views;
  /** The diagnostics of this node and of others. */
  readonly diagnostics: DiagnosticsService;
}

/** Options of a node that was not told which services to run. */
export interface AllServicesOptions {
  /**
   * The entries of peers that this node holds. `"partial"`, for most nodes of a large network: those that its streams,
   * groups and functions need. It gets them from a node with the `"full"` catalog: run one for every hundred nodes, such
   * as the seeds. Default: `"full"`.
   */
  readonly catalog?: "full" | "partial";
  /** Access to the diagnostics of the node. Default: this machine may read, no other. */
  readonly diagnostics?: DiagnosticsOptions;
}

/** The opened folder of a node: its identity, and the storages of its services. */
export interface DataFolder extends StoredIdentity {
  /** For `discovery({ addressBook })`. */
  readonly addressBook: AddressBook;
  /** For `groups({ storage })`. */
  readonly groups: LogStorage;
  /** For `history({ storage })`. */
  readonly streams: BlockStorage;
  /** For `views({ storage })`. */
  readonly views: CheckpointStorage;
}

/** Creates the factories of all services, with the storages of the node's folder if it has one. */
export function createAllServices(
  data: DataFolder | undefined,
  { catalog, diagnostics: options }: AllServicesOptions,
): ServiceFactories {
  return {
    discovery: discovery({ addressBook: data?.addressBook, catalog }),
    streams: streams(),
    functions: functions(),
    groups: groups(data && { storage: data.groups }),
    elect: elections(),
    schedule: schedules(),
    collections: collections(),
    history: history(data && { storage: data.streams }),
    views: views(data && { storage: data.views }),
    diagnostics: diagnostics({ localKey, ...options }),
  };
}

/** The key that the programs of this user share on this machine. */
async function localKey(): Promise<string | undefined> {
  return (await import("mosaik/node")).localKey();
}
