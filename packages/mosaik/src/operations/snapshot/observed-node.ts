import type { ErrorCode } from "@mosaik/primitives";
import type { NodeReport } from "../report.ts";
import type { ComparedReport } from "./rates.ts";

/** A node's report, together with its catalog entry and what the reader knows about it. */
export interface ObservedNode extends Omit<ComparedReport, "catalog"> {
  readonly tags: readonly string[];
  /** The tag that its catalog entry names as its role. */
  readonly role?: string | undefined;
  /** The ids of what the node offers according to its catalog entry, by kind of offer. */
  readonly offers: Readonly<Record<string, readonly string[]>>;
  /**
   * Whether the node can be inspected: `open` if it can, `opening` until it first answers,
   * `refused` if it turns the reader away, and `silent` if it does not answer. In a large network, a node
   * that has had to wait for its turn is `queued` instead of `opening`.
   */
  readonly access: "queued" | "opening" | "open" | "refused" | "silent";
  /** True if it cannot be dialled, like a page without a relay. */
  readonly hasNoAddress?: boolean | undefined;
  /** The reason why it cannot be inspected. */
  readonly failure?: string | undefined;
  /** The error code of that failure, if it has one. */
  readonly failureCode?: string | undefined;
  /**
   * The alarms of the node's catalog. The catalog's peers are left out, because there may be
   * thousands.
   */
  readonly catalog?: Pick<NonNullable<NodeReport["catalog"]>, "refused" | "duplicate"> | undefined;
}

/** The error codes of nodes that are running but do not let the reader inspect them. */
const refusals: ReadonlySet<string> = new Set<ErrorCode>([
  "NOT_ALLOWED",
  "UNSUPPORTED",
  "OVERLOADED",
]);

/** Returns the `access` value for a node whose inspection failed with this error code. */
export function accessAfter(code: string): "refused" | "silent" {
  return refusals.has(code) ? "refused" : "silent";
}

/** True for a node that was composed without `diagnostics()`, which no key can open. */
export function lacksDiagnostics({ failureCode }: Pick<ObservedNode, "failureCode">): boolean {
  return failureCode === "UNSUPPORTED";
}

/** How far a node's clock is ahead of the reader's clock, in milliseconds. */
export function clockAheadMs({
  node,
  readAt,
}: Pick<NodeReport, "node" | "readAt">): number | undefined {
  return node === undefined || readAt === undefined ? undefined : node.now - readAt.getTime();
}

/** When a node started, by the reader's clock. */
export function startOf(report: Pick<NodeReport, "node" | "readAt">): number | undefined {
  const aheadMs = clockAheadMs(report);
  return report.node === undefined || aheadMs === undefined
    ? undefined
    : report.node.startedAt - aheadMs;
}

/** True if a time on the clock of one node lies before the start of another, so that it concerns an earlier run. */
export function isBeforeStart(
  at: number,
  by: Pick<NodeReport, "node" | "readAt">,
  of: Pick<NodeReport, "node" | "readAt">,
): boolean {
  const [aheadMs, startedAt] = [clockAheadMs(by), startOf(of)];
  return aheadMs !== undefined && startedAt !== undefined && at - aheadMs < startedAt;
}
