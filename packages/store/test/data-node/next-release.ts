import { layout } from "@mosaik/primitives/internal";
import { deleteEntry } from "../../src/engine/entry-operations.ts";
import {
  defineRead,
  defineWrite,
  type Kind,
  noInput,
  type ReadOperation,
  type WriteOperation,
} from "../../src/engine/operation.ts";
import { Registry } from "../../src/engine/registry.ts";
import { builtInKinds, latestLevel } from "../../src/server/kinds.ts";

export const nextLevel: number = latestLevel + 1;

const added = {
  since: nextLevel,
  input: noInput,
  output: layout.uint(),
  run: (_table: unknown, _input: null, { level }: { level: number }) => level,
};

/** A write of maps that only the next release has. It returns the level. */
export const newWrite: WriteOperation<null, number> = defineWrite({
  ...added,
  name: "map.new-write",
  needs: "write",
});

/** A read of maps that only the next release has. It returns the level. */
export const newRead: ReadOperation<null, number> = defineRead({
  ...added,
  name: "map.new-read",
  needs: "read",
});

/** A kind that only the next release has. */
export const newKind: Kind = { name: "new-kind", since: nextLevel, operations: [deleteEntry] };

const changedDelete: typeof deleteEntry = {
  ...deleteEntry,
  run: (table, key, { level }) => table.delete(key) || level >= nextLevel,
};

function withChanges(kind: Kind): Kind {
  if (kind.name !== "map") return kind;
  const kept = kind.operations.filter((operation) => operation !== deleteEntry);
  return { ...kind, operations: [...kept, changedDelete, newWrite, newRead] };
}

const nextKinds = [...builtInKinds.map(withChanges), newKind];

/** A made-up next release. It also changes a rule: from its level on, deleting a missing key of a map returns true. */
export const nextRelease: Registry = new Registry(nextKinds, nextLevel);

/** The release after that, which has one more level. */
export const releaseAfterNext: Registry = new Registry(nextKinds, nextLevel + 1);
