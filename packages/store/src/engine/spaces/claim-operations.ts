/**
 * The steps by which a client gets a name for a space, as `owners.ts` describes them.
 *
 * @module
 */

import { layout } from "@mosaik/primitives/internal";
import {
  type CollectionAction,
  defineWrite,
  ownersOf,
  type Requirement,
  type WriteOperation,
} from "../operation.ts";
import { need, needToOperate } from "../rights.ts";
import type { Signature } from "../signature.ts";
import { isSpaceName, parseAttachedName, type Subject } from "./names.ts";
import { subjectLayout } from "./subject-location.ts";

/** Whoever may write to a subject may choose its space, and so may an operator who moves it. */
function needsToClaim({ sort, name }: Subject): Requirement[] {
  if (sort !== "collection") return [{ anyOf: [`hold:${sort}:${name}`, ...needToOperate.anyOf] }];
  const owner = parseAttachedName(name)?.owner ?? name;
  const actions: CollectionAction[] = ["add", "work", "manage"];
  const grants = ["map", "queue", "event-log"].flatMap(
    (kind) => need({ name: owner, kind }, "write", ...actions).anyOf,
  );
  return [{ anyOf: [`write:collection:${owner}`, ...new Set(grants), ...needToOperate.anyOf] }];
}

/** The signature of {@link wantName}. */
export const wantNameSignature: Signature<Subject, number> = {
  name: "names.want",
  input: subjectLayout,
  output: layout.uint64,
};

/** Notes that a space wants a name, and returns the version of the note. */
export const wantName: WriteOperation<Subject, number> = defineWrite({
  ...wantNameSignature,
  needs: needsToClaim,
  allowance: "names",
  run: (_table, subject, context) => ownersOf(context).want(subject, context),
});

/** The input of {@link claimName}. */
interface NameClaim {
  readonly subject: Subject;
  readonly space: string;
  readonly after: number;
}

/** The signature of {@link claimName}. */
export const claimNameSignature: Signature<NameClaim, boolean> = {
  name: "names.claim",
  input: layout.struct({
    subject: subjectLayout,
    space: layout.checked(layout.text(), isSpaceName),
    after: layout.uint64,
  }),
  output: layout.flag,
};

/** Records the space of a name in the default space. It returns false if the record has changed after the version `after`. */
export const claimName: WriteOperation<NameClaim, boolean> = defineWrite({
  ...claimNameSignature,
  needs: ({ subject }) => needsToClaim(subject),
  allowance: "names",
  run: (_table, { subject, space, after }, context) =>
    ownersOf(context).claim(subject, space, after, context),
});

/** The input of {@link confirmName}. */
interface NameConfirmation {
  readonly subject: Subject;
  readonly note: number;
}

/** The signature of {@link confirmName}. */
export const confirmNameSignature: Signature<NameConfirmation, boolean> = {
  name: "names.confirm",
  input: layout.struct({ subject: subjectLayout, note: layout.uint64 }),
  output: layout.flag,
};

/** Makes a space accept the writes to a name. It returns false if the note of {@link wantName} is no longer valid. */
export const confirmName: WriteOperation<NameConfirmation, boolean> = defineWrite({
  ...confirmNameSignature,
  needs: ({ subject }) => needsToClaim(subject),
  allowance: "names",
  run: (_table, { subject, note }, context) => ownersOf(context).confirm(subject, note, context),
});
