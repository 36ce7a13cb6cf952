import { quoteArguments } from "@mosaik/primitives/internal";
import {
  type CollectionReport,
  describeCollection,
  dropByName,
  type EntryEdit,
  keyTypeOf,
  parseKey,
  readKeyTypes,
  removeEntry,
  writeEntries,
} from "@mosaik/store/internal";
import { countOf } from "mosaik/internal";
import { readArgument } from "../../config/input.ts";
import type { ActFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { withNode } from "../../network/join.ts";
import { confirm } from "../../output/confirm.ts";
import { notice, Printer } from "../../output/printer.ts";
import {
  checkAllAnswered,
  chooseSpaces,
  connectToData,
  connectToSpaces,
  describeSilent,
  quoted,
  type SpacesFlag,
} from "../data/data-nodes.ts";
import { noCollection, openCollection } from "./list.ts";

/** Sets one entry. For a cell, and to append to a list, `first` is the value and there is no `second`. */
export async function setEntry(
  environment: Environment,
  name: string,
  first: string,
  second: string | undefined,
  options: ActFlags & { readonly ttl?: number | undefined; readonly priority?: number | undefined },
): Promise<void> {
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    await connectToData(environment, options, session, "act");
    const opened = await openCollection(session, name);
    const isValueOnly = second === undefined && ["cell", "once", "list"].includes(opened.kind);
    const given = isValueOnly ? first : second;
    const value = given && (await readArgument(environment, given));
    const entry: EntryEdit = {
      ...(!isValueOnly && { key: first }),
      ...(value !== undefined && { value }),
      ...(options.priority !== undefined && { priority: options.priority }),
      ...(options.ttl !== undefined && { ttlMs: options.ttl }),
    };
    if (entry.key !== undefined && !options.yes) {
      const types = await readKeyTypes(opened, { signal: session.deadline });
      await confirmKeyType(environment, options, entry.key, types);
    }
    if ((await writeEntries(opened, [entry], { signal: session.deadline })) === 0)
      throw new CliError(
        "ALREADY_EXISTS",
        `'${name}' can be set only once, and already has a value`,
        { hint: `see that value: mosaik collections get ${quoteArguments(name)}` },
      );
    printer.one({ collection: name }, () => [[{ text: "set" }]]);
  });
}

/** Asks before the first key of another type is added, because a program that expects one type cannot iterate past it. */
async function confirmKeyType(
  environment: Environment,
  options: ActFlags,
  key: string,
  types: readonly string[],
): Promise<void> {
  const type = keyTypeOf(parseKey(key));
  if (types.length === 0 || types.includes(type)) return;
  const others = types.map((other) => `${other}s`).join(" and ");
  const remedy = types.includes("string")
    ? `; for a string, write ${quoteArguments(JSON.stringify(key))}`
    : "";
  notice(
    environment,
    options,
    `the key ${key} is a ${type}, but the other keys are ${others}, so programs may fail to read the collection${remedy}`,
  );
  await confirm(environment, options, `add the first key that is a ${type}?`);
}

/** Deletes one entry. */
export async function deleteCollectionEntry(
  environment: Environment,
  name: string,
  key: string | undefined,
  options: ActFlags,
): Promise<void> {
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    await connectToData(environment, options, session, "act");
    const opened = await openCollection(session, name);
    const what = key === undefined ? "the value" : `'${key}'`;
    await confirm(environment, options, `delete ${what} from '${name}'?`);
    if (!(await removeEntry(opened, key, { signal: session.deadline })))
      throw new CliError(
        "NOT_FOUND",
        `'${name}' ${key === undefined ? "is empty" : `has no entry ${what}`}`,
        { hint: `mosaik collections keys ${quoteArguments(name)}` },
      );
    printer.one({ collection: name }, () => [[{ text: "deleted" }]]);
  });
}

/** Removes a collection or a job queue with everything in it. */
export async function dropWholeCollection(
  environment: Environment,
  name: string,
  options: ActFlags & SpacesFlag,
): Promise<void> {
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    const { data } = session.node;
    const all = await connectToSpaces(environment, options, session, "act");
    const spaces = chooseSpaces(all, options);
    for (const space of spaces)
      if (space.problem !== undefined) notice(environment, options, describeSilent(space));
    const serving = spaces.filter(({ problem }) => problem === undefined).map(({ name }) => name);
    // A restore by force can leave a name in two spaces, and the wrong copy must not be dropped.
    const wait = { signal: session.deadline };
    const reports = await Promise.all(
      serving.map((space) => describeCollection(data, name, { ...wait, space })),
    );
    const holders = serving.filter((_, at) => reports[at] !== undefined);
    if (holders.length > 1) {
      const message = `'${name}' is in the spaces ${quoted(holders)}, so nothing was dropped`;
      throw new CliError("USAGE", message, { hint: "choose one with --space" });
    }
    const found = reports.find((report) => report !== undefined);
    if (found === undefined) {
      checkAllAnswered(spaces, `'${name}' was not found`);
      throw noCollection(name);
    }
    const { kind } = found;
    const contents = contentsOf(found);
    const [space] = holders;
    const where = all.length > 1 ? ` of the space '${space}'` : "";
    await confirm(
      environment,
      options,
      `drop the ${kind} '${name}'${where} with ${contents}? This cannot be undone`,
    );
    await dropByName(data, name, { space, signal: session.deadline });
    printer.one({ collection: name }, () => [[{ text: `dropped ${name} with ${contents}` }]]);
  });
}

/** What dropping a collection discards. */
function contentsOf({ size, queue, group, log }: CollectionReport): string {
  if (log) return `${countOf(size, "event")} and ${countOf(log.groups, "consumer group")}`;
  if (queue === undefined) return `${size} ${size === 1 ? "entry" : "entries"}`;
  const { waiting, delayed, running, sleeping, declined, failed } = queue.counts;
  const unfinished = group
    ? countOf(group.lag, "unhandled event")
    : countOf(waiting + delayed + running + sleeping + declined, "unfinished job");
  return `${unfinished} and ${countOf(failed, "dead letter")}`;
}
