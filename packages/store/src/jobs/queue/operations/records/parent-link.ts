import { type Layout, layout } from "@mosaik/primitives/internal";
import { collectionLayout, type EngineRef, keyLayout } from "../../../../engine/operation.ts";
import { counterKey, type Key, type ReadonlyTable } from "../../../../engine/table.ts";
import { counterLayout } from "../../../../items/fields.ts";
import type { JobRecord } from "./job-record.ts";
import { queueKeys } from "./queue-keys.ts";

/** A job of any queue. Its order tells it apart from other jobs that have had its id. */
export interface JobRef {
  readonly queue: EngineRef;
  readonly id: Key;
  readonly order: number;
}

/** A parent and one of its children. */
export interface FamilyLink {
  readonly parent: JobRef;
  readonly child: JobRef;
  /** The step log of the parent, and the name of the child's record in it. */
  readonly stepLog: number;
  readonly name: Key;
}

/** The fields of the layout of a {@link JobRef}. */
export const jobRefFields: { readonly [Name in keyof JobRef]: Layout<JobRef[Name]> } = {
  queue: collectionLayout,
  id: keyLayout,
  order: counterLayout,
};

/** The layout of a {@link FamilyLink}. */
export const familyLinkLayout: Layout<FamilyLink> = layout.struct({
  parent: layout.struct(jobRefFields),
  child: layout.struct(jobRefFields),
  stepLog: counterLayout,
  name: keyLayout,
});

/** The key of a link in the queue of the child. */
export function parentKey(childOrder: number): Key {
  return queueKeys.parent + counterKey(childOrder);
}

/** The link from a job to its parent, if it is a child. */
export function readLink(table: ReadonlyTable, job: JobRecord): FamilyLink | undefined {
  const entry = job.flow?.hasParent ? table.get(parentKey(job.order)) : undefined;
  return entry && layout.decode(familyLinkLayout, entry.value);
}
