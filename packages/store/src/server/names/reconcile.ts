// After the default space has been restored, recovered or founded again on disk, nothing is created until it has read
// the names of all other spaces. `mosaik data restore` records the names of any other space before it returns. The
// name of a collection that was moved and then dropped stays in its last space until that space is retired. The
// records of names have a reserve of their own, so creating works even while the default space is full.

import type { KeyspaceClient } from "../../client/client.ts";
import type { SpaceClient } from "../../client/space-client.ts";
import { inventoryCollection } from "../../engine/common-operations.ts";
import { call } from "../../engine/operation.ts";
import {
  defaultSpace,
  isTaken,
  namesCollection,
  type Subject,
  subjectOfUnit,
} from "../../engine/spaces/names.ts";
import { locateSubject } from "../../engine/spaces/subject-location.ts";
import {
  finishReading,
  forgetMove,
  type ListedName,
  listNames,
  nameLists,
  repairRecord,
  voidNotes,
} from "./operations.ts";

/** Rebuilds the records of one space for an epoch of the default space. */
export async function rebuildRecords(
  client: KeyspaceClient,
  space: string,
  epoch: number,
): Promise<void> {
  await client.inSpace(space).run(call(namesCollection, voidNotes, null));
  await addRecords(client, space);
  await client.inSpace().run(call(namesCollection, finishReading, { space, epoch }));
}

/** Makes sure that every name of a space has a record that leads to it. */
export async function addRecords(client: KeyspaceClient, space: string): Promise<void> {
  const [home, own] = [client.inSpace(), client.inSpace(space)];
  const add = async (subject: Subject, wasStored: boolean): Promise<void> => {
    for (;;) {
      const { output: atHome, point } = await ask(home, subject);
      // If the default space has it too, the operator has to choose, and `mosaik doctor` says so.
      if (atHome.kind === "here" || atHome.kind === "moving") return;
      const recorded = atHome.kind === "moved" ? atHome.space : atHome.recorded;
      if (recorded === space) return;
      // The space is asked second, so that its answer is not older than the record.
      const { output: there } = await ask(own, subject);
      if (there.kind === "absent" && there.claim !== "owned") return;
      // The source of a move answers for what is arriving here.
      if (there.kind === "moving" && there.space !== space) return;
      // An old referral is better than no record, but must not replace the record of the space that it leads to.
      if (there.kind === "moved" && recorded !== undefined && !wasStored) return;
      if (there.kind === "moved" && recorded === there.space) return;
      const repairing = call(namesCollection, repairRecord, {
        subject,
        space,
        after: point.version,
      });
      if (await home.run(repairing)) return;
    }
  };
  for (const list of nameLists) {
    const wasStored = list === "collections" || list === "moving";
    for await (const { names } of pagesOf(own, list))
      await Promise.all(names.map(({ name }) => add(subjectOfUnit(name), wasStored)));
  }
}

/** Deletes the records that name a space for something that it does not have, or no longer has. */
export function deleteUnusedRecords(client: KeyspaceClient, space: string): Promise<void> {
  return deleteRecords(
    client,
    async (subject, recorded) =>
      recorded === space && !isTaken((await ask(client.inSpace(space), subject)).output),
  );
}

/**
 * Frees the names that were in retired spaces.
 *
 * @param named - the named spaces that exist.
 */
export async function freeNames(
  client: KeyspaceClient,
  named: readonly string[],
  isRetired: (space: string) => boolean,
): Promise<void> {
  // A name may have moved on from a retired space, which was the only one to say so.
  for (const space of named) await addRecords(client, space);
  for (const space of [defaultSpace, ...named]) {
    const referrer = client.inSpace(space);
    for await (const { names } of pagesOf(referrer, "moved")) {
      const forgetting = names.map(async ({ name }) => {
        const subject = subjectOfUnit(name);
        const { output, point } = await ask(referrer, subject);
        if (output.kind === "moved" && isRetired(output.space))
          await referrer.run(call(namesCollection, forgetMove, { subject, after: point.version }));
      });
      await Promise.all(forgetting);
    }
  }
  await deleteRecords(client, (_subject, recorded) => isRetired(recorded));
}

/** Deletes the records that `isUnused` picks, unless they have changed since before it was asked. */
async function deleteRecords(
  client: KeyspaceClient,
  isUnused: (subject: Subject, recorded: string) => boolean | Promise<boolean>,
): Promise<void> {
  const home = client.inSpace();
  for await (const { names, version: after } of pagesOf(home, "entries")) {
    const deleting = names.map(async ({ name, recorded }) => {
      const subject = subjectOfUnit(name);
      if (recorded !== undefined && (await isUnused(subject, recorded)))
        await home.run(
          call(namesCollection, repairRecord, { subject, space: defaultSpace, after }),
        );
    });
    await Promise.all(deleting);
  }
}

function ask(space: SpaceClient, subject: Subject) {
  return space.read(call(inventoryCollection, locateSubject, subject));
}

async function* pagesOf(
  space: SpaceClient,
  list: (typeof nameLists)[number],
): AsyncGenerator<{ readonly names: readonly ListedName[]; readonly version: number }> {
  for (let after = ""; ; ) {
    const { output, point } = await space.read(call(namesCollection, listNames, { list, after }));
    const last = output.at(-1);
    if (last === undefined) return;
    yield { names: output, version: point.version };
    after = last.name;
  }
}
