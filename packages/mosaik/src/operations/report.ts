import { CatalogSection, DisappearedSection } from "@mosaik/discovery/internal";
import { GroupsSection } from "@mosaik/groups/internal";
import type { Infer } from "@mosaik/primitives";
import { checkOptions, type OptionNames } from "@mosaik/primitives/internal";
import { ClientSection, DataNodeSection, PlacementSection } from "@mosaik/store/internal";
import { StreamsSection } from "@mosaik/streams/internal";
import {
  ConnectionsSection,
  type DiagnosticsClient,
  NodeSection,
  type Section,
} from "@mosaik/transport";
import {
  DialsSection,
  ProblemsSection,
  ReachabilitySection,
  RefusalsSection,
  RelaySection,
} from "@mosaik/transport/internal";

/**
 * What one node says about itself: the sections of its diagnostics, as its services publish them.
 * A section is absent if the node does not have it or if it was not read, so `{ peer }` is the
 * report of a node that does not answer.
 */
export interface NodeReport {
  /** The id of the node. */
  readonly peer: string;
  /** When `node` was read, by the reader's wall clock. It reveals clocks that differ. */
  readonly readAt?: Date | undefined;
  /** The node's network, tags, clock and package versions. */
  readonly node?: Infer<typeof NodeSection.value> | undefined;
  /** The problems of its `node.status`. */
  readonly problems?: Infer<typeof ProblemsSection.value> | undefined;
  /** Its open connections, by peer id. */
  readonly connections?: Infer<typeof ConnectionsSection.value> | undefined;
  /** Its recent attempts to connect. */
  readonly dials?: Infer<typeof DialsSection.value> | undefined;
  /** The connections that were refused recently. */
  readonly refusals?: Infer<typeof RefusalsSection.value> | undefined;
  /** Whether other nodes can dial it. */
  readonly reachability?: Infer<typeof ReachabilitySection.value> | undefined;
  /** Its use as a relay. */
  readonly relay?: Infer<typeof RelaySection.value> | undefined;
  /** The peers that it knows. */
  readonly catalog?: Infer<typeof CatalogSection.value> | undefined;
  /** The peers that disappeared in the last hour without leaving gracefully. */
  readonly disappeared?: Infer<typeof DisappearedSection.value> | undefined;
  /** The streams that it produces and consumes. */
  readonly streams?: Infer<typeof StreamsSection.value> | undefined;
  /** Its memberships of groups, by group id. */
  readonly groups?: Infer<typeof GroupsSection.value> | undefined;
  /** The shared data that it holds, if it is a data node. */
  readonly dataNode?: Infer<typeof DataNodeSection.value> | undefined;
  /** The replicas that it holds and the spaces that it remembers, if it is a data node. */
  readonly placement?: Infer<typeof PlacementSection.value> | undefined;
  /** Its state as a client of the data nodes. */
  readonly dataClient?: Infer<typeof ClientSection.value> | undefined;
}

/** The fields of a report that hold a section. */
export type ReportField = Exclude<keyof NodeReport, "peer" | "readAt">;

/** A section of a node's diagnostics, and the query to read it with. */
export interface SectionRequest<Value = unknown> {
  readonly section: Section<Value, unknown>;
  readonly query?: unknown;
}

const requests: { readonly [Field in ReportField]: SectionRequest<NodeReport[Field]> } = {
  node: { section: NodeSection },
  problems: { section: ProblemsSection },
  connections: { section: ConnectionsSection },
  dials: { section: DialsSection },
  refusals: { section: RefusalsSection },
  reachability: { section: ReachabilitySection },
  relay: { section: RelaySection },
  // Only the first peer is read, so that the size of a report does not grow with the network.
  catalog: { section: CatalogSection, query: { from: "", limit: 1 } },
  disappeared: { section: DisappearedSection },
  streams: { section: StreamsSection },
  groups: { section: GroupsSection },
  dataNode: { section: DataNodeSection },
  placement: { section: PlacementSection },
  dataClient: { section: ClientSection },
};

/**
 * The section behind each field of a report. `watchNetwork` and the inspector both read this list,
 * so a section that is added here reaches the verdict on every screen.
 */
export const reportSections: readonly (SectionRequest & { readonly field: ReportField })[] =
  Object.entries(requests).map(([field, request]) => ({ field: field as ReportField, ...request })); // `entries` forgets the type of the keys

/** Options of {@link readReport}. */
export interface ReadReportOptions {
  /** Cancels the reading. */
  readonly signal?: AbortSignal | undefined;
}

const optionNames: OptionNames<ReadReportOptions> = { signal: true };

/**
 * Reads the report of a node, including its whole catalog. See `explainDisconnect` for an example.
 *
 * @param client - A connection to the node's diagnostics, from `node.diagnostics.inspect(peer)`.
 * @throws the errors of `client.read`, and the reason of `signal` when it aborts.
 */
export async function readReport(
  client: DiagnosticsClient,
  options?: ReadReportOptions,
): Promise<NodeReport> {
  checkOptions("readReport()", options, optionNames);
  const { signal = new AbortController().signal } = options ?? {};
  const report = await readBriefReport(client, signal);
  if (report.catalog === undefined) return report;
  const { next, ...catalog } = report.catalog;
  const peers = { ...catalog.peers };
  for (let from = next; from !== undefined; ) {
    const page = await client.read(CatalogSection, { query: { from, limit: 512 }, signal });
    Object.assign(peers, page.peers);
    from = page.next;
  }
  return { ...report, catalog: { ...catalog, peers } };
}

/** Reads a report with only the first peer of the catalog, so that its size does not grow with the network. */
export async function readBriefReport(
  client: DiagnosticsClient,
  signal: AbortSignal,
): Promise<NodeReport> {
  const { clock } = client;
  const askedAt = clock.now();
  const node = await client.read(NodeSection, { signal });
  const readAt = new Date((askedAt + clock.now()) / 2);

  const others = reportSections.filter(
    ({ field, section }) => field !== "node" && client.sections.has(section.name),
  );
  const sections = await Promise.all(
    others.map(async ({ field, section, query }) => {
      try {
        return [[field, await client.read(section, { query, signal })] as const];
      } catch (error) {
        if (client.sections.has(section.name)) throw error;
        return []; // Its service has closed, because the node is shutting down.
      }
    }),
  );
  return { peer: client.peer, node, readAt, ...Object.fromEntries(sections.flat()) };
}
