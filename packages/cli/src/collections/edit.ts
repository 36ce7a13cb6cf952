import { createInterface } from "node:readline";
import { EditCollectionAction } from "@mosaik/collections";
import type { ActFlags } from "../config/options.ts";
import { readInput } from "../config/secrets.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { withNode } from "../network/join.ts";
import { confirm } from "../output/confirm.ts";
import { Printer } from "../output/printer.ts";
import { findCollection, openToWrite, readCollectionViews } from "./show.ts";

/** A change of an item. */
export interface EditRequest {
  readonly kind: "put" | "remove";
  readonly key?: string | undefined;
  readonly value?: string | undefined;
  readonly priority?: number | undefined;
}

/** Writes or removes an item of a collection and prints the result. */
export async function editItem(
  environment: Environment,
  name: string,
  edit: EditRequest,
  options: ActFlags,
): Promise<void> {
  const printer = new Printer(environment, options);
  const value = edit.value === "-" ? (await readInput(environment)).trim() : edit.value;
  await withNode(environment, options, async (session) => {
    const collection = findCollection(
      await readCollectionViews(environment, options, session),
      name,
    );
    if (edit.kind === "remove")
      await confirm(environment, options, `remove '${edit.key}' from '${name}'?`);
    await using inspection = await openToWrite(environment, options, session, collection);
    const input = inputOf(collection.id, fitting(collection.kind, { ...edit, value }));
    const done = await inspection.act(EditCollectionAction, input, { signal: session.deadline });
    const facts = { collection: collection.id, ...done };
    printer.one(facts, () => [
      [{ text: `${done.applied ? "applied" : "not applied"}, version ${done.version}` }],
    ]);
    if (edit.kind === "remove" && !done.applied) {
      throw new CliError("NOT_FOUND", `'${name}' has no item '${edit.key}'`);
    }
  });
}

/** Writes the items on standard input, one per line, as printed by `export`. */
export async function importItems(
  environment: Environment,
  name: string,
  options: ActFlags,
): Promise<void> {
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    const collection = findCollection(
      await readCollectionViews(environment, options, session),
      name,
    );
    await using inspection = await openToWrite(environment, options, session, collection);
    let count = 0;
    for await (const line of createInterface({ input: environment.stdin })) {
      if (line.trim() === "") continue;
      const input = inputOf(collection.id, editOf(line, count + 1));
      await inspection.act(EditCollectionAction, input, { signal: session.deadline });
      count += 1;
    }
    printer.one({ collection: collection.id, items: count }, () => [
      [{ text: `${count} items written` }],
    ]);
  });
}

/** For collections without keys, the first argument is the value. Sets have keys only. */
function fitting(collectionKind: string, edit: EditRequest): EditRequest {
  const { kind, key, value } = edit;
  const hasKeys = ["map", "set", "priority-queue", "queue"].includes(collectionKind);
  if (kind === "remove" || value !== undefined || hasKeys) return edit;
  return { ...edit, key: undefined, value: key };
}

function editOf(line: string, number: number): EditRequest {
  try {
    const { key, value, priority }: Record<string, unknown> = JSON.parse(line);
    return {
      kind: "put",
      ...(key === undefined ? {} : { key: JSON.stringify(key) }),
      ...(value === undefined ? {} : { value: JSON.stringify(value) }),
      ...(typeof priority === "number" ? { priority } : {}),
    };
  } catch (cause) {
    throw new CliError("USAGE", `line ${number} is not a JSON item`, { cause });
  }
}

function inputOf(collection: string, { kind, key, value, priority }: EditRequest) {
  return {
    collection,
    kind,
    ...(key === undefined ? {} : { key }),
    ...(value === undefined ? {} : { value }),
    ...(priority === undefined ? {} : { priority }),
  };
}
