import {
  type AddressBook,
  type Discovery,
  type DiscoveryOptions,
  type DiscoveryTuning,
  discovery,
} from "@mosaik/discovery";
import { type Functions, type FunctionsTuning, functions } from "@mosaik/functions";
import { type Groups, groups, type LogStorage } from "@mosaik/groups";
import { type DataNode, type KeyspaceServices, keyspaceClient } from "@mosaik/keyspace";
import type { StoredIdentity } from "@mosaik/primitives";
import {
  type BlockStorage,
  type CheckpointStorage,
  type History,
  history,
  type Views,
  views,
} from "@mosaik/store";
import { type Streams, type StreamsTuning, streams } from "@mosaik/streams";
import { type Presence, presence, type Topics, type TopicsTuning, topics } from "@mosaik/topics";
import { type DiagnosticsOptions, diagnostics, type ServiceFactories } from "@mosaik/transport";
import type { DiagnosticsService } from "@mosaik/transport/advanced";

/** The services that every node of `createNode` has. */
export interface StandardServices extends KeyspaceServices {
  /** The part of a data node that keeps the shared data, for operating it. It is `undefined` on a client. */
  readonly dataNode?: DataNode | undefined;
  /** The peers of the network. */
  readonly discovery: Discovery;
  /** Streams: produce and consume. */
  readonly streams: Streams;
  /** Topics: publish and subscribe to subjects whose names appear at run time. */
  readonly topics: Topics;
  /** Presence: track who is online, and follow joins and leaves. */
  readonly presence: Presence;
  /** Functions: serve and call. */
  readonly functions: Functions;
  /** Replicated state machines. */
  readonly groups: Groups;
  /** The history of streams. */
  readonly history: History;
  /** State that is folded from streams. */
  readonly views: Views;
  /** The diagnostics of this node and of others. */
  readonly diagnostics: DiagnosticsService;
}

/** The options of `createNode` that are meant for the standard services. */
export interface StandardServicesOptions extends Pick<DiscoveryOptions, "catalog"> {
  /** Who may read the diagnostics of this node and run its actions. Default: programs on this machine may read. */
  readonly diagnostics?: Omit<DiagnosticsOptions, "localKey">;
}

/** Timings and limits of the standard services. */
export interface StandardServicesTuning {
  /** How often nodes announce themselves, and how many peers the catalog holds. */
  readonly discovery?: DiscoveryTuning | undefined;
  /** How long streams wait when they close, and how much they buffer. */
  readonly streams?: StreamsTuning | undefined;
  /** How long topics wait for peers, and how much they buffer. */
  readonly topics?: TopicsTuning | undefined;
  /** How functions close, and when they avoid a failing handler. */
  readonly functions?: FunctionsTuning | undefined;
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
  /** The size of its disk in bytes, if the file system tells it. The default quota of a data node follows from it. */
  readonly diskBytes: number | undefined;
}

/** Creates the factories of the standard services, with the storages of the node's folder if it has one. */
export function standardServices(
  data: DataFolder | undefined,
  { catalog, diagnostics: options }: StandardServicesOptions,
  dataNode: ServiceFactories[string] | undefined,
  tuning: StandardServicesTuning = {},
): ServiceFactories {
  return {
    discovery: discovery({ addressBook: data?.addressBook, catalog, tuning: tuning.discovery }),
    streams: streams({ tuning: tuning.streams }),
    topics: topics({ tuning: tuning.topics }),
    presence: presence(),
    functions: functions({ tuning: tuning.functions }),
    groups: groups(data && { storage: data.groups }),
    ...(dataNode && { dataNode }),
    ...keyspaceClient(),
    history: history(data && { storage: data.streams }),
    views: views(data && { storage: data.views }),
    diagnostics: diagnostics({ localKey, ...options }),
  };
}

/** The key that the programs of this user share on this machine. */
async function localKey(): Promise<string | undefined> {
  return (await import("#platform")).localKey();
}
