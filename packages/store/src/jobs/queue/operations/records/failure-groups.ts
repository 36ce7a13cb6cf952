// The dead letters of a queue, grouped by their error. A group is counted and indexed as its jobs come and go, so reading
// the groups costs the same for any number of dead letters.

import { hashText, invariant, type Layout, layout } from "@mosaik/primitives/internal";
import { otherErrorsText } from "../../../../engine/stored-texts.ts";
import {
  counterKey,
  type Key,
  prefixRange,
  type ReadonlyTable,
  readCounter,
  type Table,
} from "../../../../engine/table.ts";
import { counterLayout } from "../../../../items/fields.ts";
import { errorTitles } from "../../../error-chain.ts";
import { queueLimits } from "../limits.ts";
import type { JobIndex } from "./job-index.ts";
import type { JobRecord } from "./job-record.ts";
import type { QueueHead } from "./queue-head.ts";
import { queueKeys } from "./queue-keys.ts";

/** The dead letters that have failed in the same way, as {@link Queue.failures} lists them. */
export interface FailureGroup {
  /** Selects its jobs in a {@link JobFilter}. It is `other` for the jobs that came while there were 256 groups already. */
  readonly id: string;
  /** The name and message of the error, such as `TypeError: fetch failed`. Ids, numbers and addresses are `#`. */
  readonly error: string;
  /** The same for the root cause, such as `Error: connect ECONNREFUSED #`. It is missing if the error has no cause. */
  readonly cause?: string | undefined;
  /** The number of its dead letters. */
  readonly jobs: number;
  /** When a job last joined it. */
  readonly lastAt: Date;
}

/** A {@link FailureGroup} as the data nodes have it, with times in milliseconds since 1970. */
export interface RawFailureGroup extends Omit<FailureGroup, "lastAt"> {
  readonly lastAtMs: number;
}

type GroupRecord = Omit<RawFailureGroup, "id">;

const groupFields = {
  error: layout.text(),
  cause: layout.optional(layout.text()),
  jobs: counterLayout,
  lastAtMs: counterLayout,
};

const groupLayout: Layout<GroupRecord> = layout.struct(groupFields);

/** The layout of a {@link RawFailureGroup}. */
export const failureGroupLayout: Layout<RawFailureGroup> = layout.struct({
  id: layout.text(),
  ...groupFields,
});

/** The number of the group `other`. Any other group has a higher number, which comes from the hash of its texts. */
const otherGroup = 1;

/** The parts of a write that the groups change. */
interface GroupsHost {
  readonly table: Table;
  readonly head: QueueHead;
  readonly index: JobIndex;
}

/** Adds a dead letter to its group, and returns the number of that group. */
export function joinGroup({ table, head, index }: GroupsHost, id: Key, job: JobRecord): number {
  let texts = summarizeError(job.error);
  let number = otherGroup + 1 + (hashText(`${texts.error}\n${texts.cause}`) >>> 0);
  let group = readGroup(table, number);
  const fits =
    group === undefined
      ? head.failureGroups < queueLimits.failureGroups
      : group.error === texts.error && group.cause === texts.cause;
  if (!fits) {
    texts = { error: otherErrorsText };
    number = otherGroup;
    group = readGroup(table, number);
  } else if (group === undefined) head.failureGroups++;
  storeGroup(table, number, { ...texts, jobs: (group?.jobs ?? 0) + 1, lastAtMs: job.atMs });
  index.add(memberKey(number, id, job));
  return number;
}

/** Takes a job out of its group. */
export function leaveGroup({ table, head, index }: GroupsHost, id: Key, job: JobRecord): void {
  const number = job.failureGroup;
  const group = readGroup(table, number);
  invariant(group !== undefined, "the group of a dead letter exists");
  index.remove(memberKey(number, id, job));
  if (group.jobs > 1) return storeGroup(table, number, { ...group, jobs: group.jobs - 1 });
  table.delete(groupKey(number));
  if (number !== otherGroup) head.failureGroups--;
}

/** Reads all groups, the largest first. */
export function readFailureGroups(table: ReadonlyTable): RawFailureGroup[] {
  const groups: RawFailureGroup[] = [];
  for (const [key, { value }] of table.scan(prefixRange(queueKeys.failureGroup))) {
    const number = readCounter(key, 1);
    const id = number === otherGroup ? "other" : number.toString(36);
    groups.push({ id, ...layout.decode(groupLayout, value) });
  }
  return groups.sort((a, b) => b.jobs - a.jobs);
}

/** The number of the group with an id; `undefined` if no group can have that id. */
export function parseGroupId(id: string): number | undefined {
  if (id === "other") return otherGroup;
  return /^[0-9a-z]{1,7}$/.test(id) ? Number.parseInt(id, 36) : undefined;
}

/** The prefix of the index keys of a group's jobs, which follow in the order in which they were added. */
export function membersPrefix(group: number): Key {
  return queueKeys.failureMembers + counterKey(group);
}

/** The texts by which an error is grouped. */
function summarizeError(text: string): Pick<RawFailureGroup, "error" | "cause"> {
  const { error, cause } = errorTitles(text);
  return { error: patternOf(error), cause: cause === undefined ? undefined : patternOf(cause) };
}

/** The statuses with which requests commonly fail. An id that is taken for one can split a group only that often. */
const failureStatus = String.raw`(?:30[1278]|4[0-2]\d|431|451|499|5[02]\d)`;

/** The ways in which a message names a status. */
const statusForms = [
  // `HTTP 503`, `statusCode: 404` and `a status of 400`
  String.raw`(?:status|code|http)[a-z_]{0,5}(?: of)?[ :="']{1,4}\d{3}`,
  // `answered 401`, `failed with 500` and `Error: 429 Rate limit reached`
  String.raw`(?<=(?:answered|responded|response|replied|returned|received|got|failed|error|api|http/[\d.]{1,3})(?: with)?(?: an?)?[ :(\[]{1,3})${failureStatus}(?! (?:rows|items|records|results|bytes))`,
];

/** A status, or else a word. */
const statusOrWord = new RegExp(
  String.raw`(${statusForms.join("|")})(?![\w@]|[-.:/]\w)|[^\s"'\x60()[\]{}<>,;=]+`,
  "gi",
);

/** A name such as `S3`, `oauth2` or `S3Error:`. Ids that look like the first two can split a group in ten at most. */
const nameWithDigit = /^[A-Za-z]{1,5}\d[.:]?$|Error:$/;

/** What stands for a word that is likely to differ from job to job. */
export function maskWord(word: string): string {
  return word.endsWith(":") ? "#:" : "#";
}

/**
 * The title of an error without the words that are likely to differ from job to job.
 *
 * @param mask - replaces such a word, and also gets the text just before it. Stored groups use the default.
 */
export function patternOf(
  title: string,
  mask: (word: string, before: string) => string = maskWord,
): string {
  return title
    .replaceAll(statusOrWord, (word, status: string | undefined, at: number) => {
      if (status !== undefined || !/[\d@]/.test(word) || nameWithDigit.test(word)) return word;
      return mask(word, title.slice(Math.max(0, at - 32), at));
    })
    .replaceAll(/\s+/g, " ")
    .trim()
    .slice(0, queueLimits.failureTextLength)
    .toWellFormed();
}

function readGroup(table: ReadonlyTable, number: number): GroupRecord | undefined {
  const entry = table.get(groupKey(number));
  return entry && layout.decode(groupLayout, entry.value);
}

function storeGroup(table: Table, number: number, group: GroupRecord): void {
  table.put(groupKey(number), layout.encode(groupLayout, group));
}

function groupKey(number: number): Key {
  return queueKeys.failureGroup + counterKey(number);
}

function memberKey(group: number, id: Key, { order }: JobRecord): Key {
  return membersPrefix(group) + counterKey(order) + id;
}
