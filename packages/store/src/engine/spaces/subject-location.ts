/**
 * What a space tells its clients about a subject that may be somewhere else.
 *
 * @module
 */

import { isMosaikError, MosaikError } from "@mosaik/primitives";
import { type Layout, layout } from "@mosaik/primitives/internal";
import { lockNameBytesMax } from "../../config.ts";
import { defineRead, type ReadOperation, type Requirement } from "../operation.ts";
import { need, needToList } from "../rights.ts";
import {
  describeSubject,
  type Subject,
  type SubjectLocation,
  subjectOfUnit,
  unitOf,
} from "./names.ts";

/** The layout of a {@link Subject}. */
export const subjectLayout: Layout<Subject> = layout.struct({
  sort: layout.oneOf(["collection", "lock", "election", "schedule"]),
  name: layout.text(lockNameBytesMax),
});

/** Tells where a subject is. Any grant for the subject is enough. */
export const locateSubject: ReadOperation<Subject, SubjectLocation> = defineRead({
  name: "inventory.where",
  needs: (subject) => [needToFind(subject)],
  input: subjectLayout,
  output: layout.variant("kind", {
    here: {},
    absent: {
      claim: layout.optional(layout.oneOf(["owned", "needed", "wanted", "unknown"])),
      recorded: layout.optional(layout.text()),
      awaited: layout.optional(layout.list(layout.text())),
    },
    moving: { space: layout.text(), progressAt: layout.float },
    moved: { space: layout.text() },
  }),
  run: (_table, subject, context) => context.locate(subject),
});

function needToFind({ sort, name }: Subject): Requirement {
  if (sort !== "collection") return { anyOf: [`hold:${sort}:${name}`, ...needToList.anyOf] };
  const ofKinds = ["map", "queue", "event-log"].flatMap(
    (kind) => need({ name, kind }, "read", "write", "add", "work", "manage").anyOf,
  );
  return { anyOf: [...needToList.anyOf, ...new Set(ofKinds)] };
}

/** The refusal of a request that has had no effect, because its subject is being moved or has been moved to a space. */
export function movingError(subject: Subject, movedTo?: string): MosaikError {
  const what = describeSubject(subject);
  const message =
    movedTo === undefined
      ? `${what} is being moved to another space, so nothing was done; try again, and see \`mosaik status\` if this lasts`
      : `${what} has been moved to the space "${movedTo}", so nothing was done`;
  const data = { unit: unitOf(subject), movedTo };
  return new MosaikError("UNAVAILABLE", message, { detail: "moving", data });
}

/** The refusal of a write that has had no effect, because its space does not own the name. Clients then claim it. */
export function unclaimedError(subject: Subject): MosaikError {
  const message = `${describeSubject(subject)} has no space yet, so nothing was done; try again`;
  const data = { unit: unitOf(subject), isUnclaimed: true };
  return new MosaikError("UNAVAILABLE", message, { detail: "moving", data });
}

/** What a {@link movingError} or an {@link unclaimedError} says. */
export interface MoveNotice {
  readonly subject: Subject;
  readonly movedTo: string | undefined;
  readonly isUnclaimed: boolean;
}

/** Reads such an error, and returns `undefined` for anything else. */
export function moveNoticeOf(error: unknown): MoveNotice | undefined {
  if (!isMosaikError(error, "UNAVAILABLE", "moving")) return undefined;
  const { unit, movedTo, isUnclaimed } = error.data;
  const subject = subjectOfUnit(String(unit));
  return {
    subject,
    movedTo: typeof movedTo === "string" ? movedTo : undefined,
    isUnclaimed: isUnclaimed === true,
  };
}
