import { MosaikError } from "@mosaik/primitives";
import { quoteArguments } from "@mosaik/primitives/internal";
import {
  browseEntries,
  changeIfUnchanged,
  describeCollection,
  describeWithExtent,
  dropAsSeen,
  findByName,
  keyTypeOf,
  type Opened,
  openByName,
  parseKey,
  readEntries,
  readKeyTypes,
  removeEntry,
  revisionOf,
  startOfLastPage,
  storedCodec,
  writeEntries,
} from "@mosaik/store/internal";
import * as v from "valibot";
import { textToEdit } from "../editing/conversion.ts";
import { editOf, entryForm, previewOf } from "../editing/plan.ts";
import { defineMutation, defineQuery } from "../procedure.ts";
import { showValue } from "../show-value.ts";
import { seenExtent } from "./extent.ts";
import { listMatching } from "./inventory.ts";
import { reachSpaces } from "./spaces.ts";

const entriesPerPage = 50;
/** The most characters of a value in a table, and of the value of a single entry. */
const rowLengthMax = 200;
const valueLengthMax = 100_000;

const name = v.string();
/** A key as `parseKey` reads it, or an index of a list. A cell has no key. */
const key = v.optional(v.string());
/** The revision of the entry that the user has seen. Without it, a change is refused if the entry exists. */
const revision = v.optional(v.string());

/** True for maps, sets and the like, and false for queues, event logs and consumer groups, which have other screens. */
export function hasEntries({ kind }: { readonly kind: string }): boolean {
  return kind !== "queue" && kind !== "event-log" && kind !== "consumer-group";
}

/** Collections and their entries. */
export const collectionProcedures = {
  "collection.list": defineQuery(
    v.object({ search: v.string() }),
    async ({ search }, context) => {
      const text = search.toLowerCase();
      const { reports, isCut, silentSpaces } = await listMatching(
        context,
        "all",
        (record) => hasEntries(record) && record.name.toLowerCase().includes(text),
        search,
      );
      return { collections: reports, hasMore: isCut, silentSpaces };
    },
    "list",
  ),
  "collection.describe": defineQuery(
    v.object({ name }),
    async ({ name }, { node, signal }) => {
      const found = await describeWithExtent(node.data, name, { signal });
      return { collection: found && hasEntries(found) ? found : undefined };
    },
    "list",
  ),
  "collection.entries": defineQuery(
    v.object({ name, search: v.optional(v.string(), ""), start: v.optional(v.string(), "") }),
    async ({ name, search, start: wanted }, { node, signal }) => {
      const opened = await openByName(node.data, name, { signal });
      const paging = { limit: entriesPerPage, signal };
      let start = wanted;
      if (wanted === "last" && search === "") {
        const { size = 0 } = (await describeCollection(node.data, name, { signal })) ?? {};
        start = await startOfLastPage(opened, size, paging);
      }
      const page = await browseEntries(opened, { ...paging, search, start });
      const entries = page.entries.map((entry) => ({
        ...entry,
        value: opened.kind === "set" ? undefined : showValue(entry.value, rowLengthMax, "line"),
      }));
      return { ...page, entries };
    },
  ),
  "collection.entry": defineQuery(
    v.object({ name, key }),
    async ({ name, key }, { node, signal }) => {
      const opened = await openByName(node.data, name, { signal });
      const [found] = (await readEntries(opened, { key, limit: 1, signal })).entries;
      if (found === undefined) return { entry: undefined };
      const hasValue = opened.kind !== "set";
      return {
        entry: {
          ...found,
          keyType: found.key === undefined ? undefined : keyTypeOf(parseKey(found.key)),
          value: hasValue ? showValue(found.value, valueLengthMax) : undefined,
          ...(hasValue ? textToEdit(found.value, storedCodec(opened)) : {}),
          revision: revisionOf(found),
        },
      };
    },
  ),
  "collection.keyTypes": defineQuery(v.object({ name }), async ({ name }, { node, signal }) =>
    readKeyTypes(await openByName(node.data, name, { signal }), { signal }),
  ),
  /** What `collection.set` would change with the same input. */
  "collection.preview": defineQuery(entryForm, async (form, { node, signal }) =>
    previewOf(await openByName(node.data, form.name, { signal }), form, signal),
  ),
  "collection.set": defineMutation(entryForm, async (form, { node, signal }) => {
    const opened = await openByName(node.data, form.name, { signal });
    const edit = editOf(opened, form);
    const seen = { key: edit.key, revision: form.revision };
    const write = (inside: Opened) => writeEntries(inside, [edit], { signal });
    return { isChanged: (await changeIfUnchanged(opened, seen, write, { signal })) > 0 };
  }),
  "collection.delete": defineMutation(
    v.object({ name, key, revision }),
    async ({ name, ...seen }, { node, signal }) => {
      const opened = await openByName(node.data, name, { signal });
      const remove = (inside: Opened) => removeEntry(inside, seen.key, { signal });
      return { isChanged: await changeIfUnchanged(opened, seen, remove, { signal }) };
    },
  ),
  /** It also drops a queue or an event log. */
  "collection.drop": defineMutation(
    v.object({ name, seen: seenExtent }),
    async ({ name, seen }, context) => {
      const { node, signal } = context;
      const { spaces } = await reachSpaces(context);
      const found = await Promise.all(
        spaces.map((space) => findByName(node.data.client, name, { space, signal })),
      );
      const [space, other] = spaces.filter((_, at) => found[at] !== undefined);
      if (other !== undefined) {
        const message = `"${name}" is in the spaces "${space}" and "${other}", so nothing was dropped; choose one: mosaik collections drop --space SPACE ${quoteArguments(name)}`;
        throw new MosaikError("REJECTED", message);
      }
      return { isChanged: await dropAsSeen(node.data, name, seen, { space, signal }) };
    },
  ),
};
