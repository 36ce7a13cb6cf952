import { onAbort } from "@mosaik/primitives";
import type { KeyspaceClient, WaitOptions } from "../client/client.ts";
import { checkCollectionName } from "../client/definition.ts";
import { catalogCollection } from "../engine/common-operations.ts";
import { type CollectionRef, call } from "../engine/operation.ts";
import { about, type SpaceOptions, spaceIn } from "../spaces/names.ts";
import { findWhereabouts } from "../spaces/whereabouts.ts";
import { findCollection, toolsCollection } from "./operations.ts";

/** Options of the tools that take a name. With `space`, they look only there. */
export type FindOptions = WaitOptions & SpaceOptions;

/** Finds the collection with a name, in whichever space it is. */
export async function findByName(
  client: KeyspaceClient,
  name: string,
  options: FindOptions | undefined,
): Promise<CollectionRef | undefined> {
  checkCollectionName(name);
  const space = options?.space ?? (await searchSpaces(client, name, options));
  if (space === undefined) return undefined;
  const place = spaceIn({ space });
  // A search follows a move, while a space that was named speaks only for itself.
  const tools =
    options?.space === undefined
      ? about(toolsCollection, { name, ...place })
      : { ...toolsCollection, ...place };
  const found = await client.run(call(tools, findCollection, name), { signal: options?.signal });
  return found && { ...found, ...spaceIn({ space: client.spaceOf(tools) }) };
}

/**
 * Asks all spaces at once, and takes the first that knows the name, so a space that is down delays only the names that
 * no other has. `client.locate` would not do: it is made for definitions, and remembers where a name is to be created.
 */
async function searchSpaces(
  client: KeyspaceClient,
  name: string,
  options: WaitOptions | undefined,
): Promise<string | undefined> {
  await client.meetNetwork(options);
  const spaces = client.spaces();
  if (spaces.length === 1) return spaces[0];
  const done = new AbortController();
  using _aborting = onAbort(options?.signal, (reason) => done.abort(reason));
  const question = call(catalogCollection, findWhereabouts, { sort: "collection", name });
  const found = Promise.withResolvers<string>();
  const asking = Promise.allSettled(
    spaces.map(async (space) => {
      const { output } = await client.inSpace(space).read(question, { signal: done.signal });
      if (output.kind !== "absent") found.resolve(output.kind === "here" ? space : output.space);
    }),
  );
  const first = await Promise.race([found.promise, asking]);
  done.abort();
  if (typeof first === "string") return first;
  // The name may be in a space that has not answered.
  for (const result of first) if (result.status === "rejected") throw result.reason;
  return undefined;
}
