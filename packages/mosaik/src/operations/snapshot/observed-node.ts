import type { ErrorCode } from "@mosaik/primitives";
import type { NodeReport } from "../report.ts";

/** The value of a section in a report. */
type Reported<Name extends keyof NodeReport> = NonNullable<NodeReport[Name]>;

/** The value that a section had some time ago, from which rates are computed. */
interface Earlier<Name extends keyof NodeReport> {
  readonly value: Reported<Name>;
  readonly elapsedMs: number;
}

/** A node's report, together with its catalog entry and what the reader knows about it. */
export interface ObservedNode extends Omit<NodeReport, "catalog"> {
  readonly tags: readonly string[];
  /** The ids of what the node offers according to its catalog entry, by kind of offer. */
  readonly offers: Readonly<Record<string, readonly string[]>>;
  /**
   * Whether the node can be inspected: `open` if it can, `opening` until it first answers,
   * `refused` without the right key, and `silent` if it does not answer.
   */
  readonly access: "opening" | "open" | "refused" | "silent";
  /** The reason why it cannot be inspected. */
  readonly failure?: string | undefined;
  /**
   * The alarms of the node's catalog. The catalog's peers are left out, because there may be
   * thousands.
   */
  readonly catalog?: Pick<Reported<"catalog">, "refused" | "duplicate"> | undefined;
  readonly streamsBefore?: Earlier<"streams"> | undefined;
  readonly groupsBefore?: Earlier<"groups"> | undefined;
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
