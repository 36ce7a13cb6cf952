import { formatBytes } from "@mosaik/primitives/internal";
import { type Column, countColumn, DataTable, textColumn } from "../../parts/data-table.tsx";
import { formatCount } from "../../parts/format.ts";
import { Empty, ScreenFrame } from "../../parts/states.tsx";
import { useRead } from "../../parts/use-read.ts";
import { route } from "../../shell/route.ts";
import type { OutputOf } from "../../shell/server.ts";
import { CollectionScreen } from "./collection.tsx";
import { nameColumn } from "./columns.tsx";
import { SpaceNotices, withSpace } from "./spaces.tsx";
import { DataStatus, MoreRows } from "./states.tsx";

type Collection = OutputOf<"collection.list">["collections"][number];

/** The maps, sets, cells and lists, or the selected collection. */
export function Collections() {
  const { selected } = route.value;
  return selected === "" ? <CollectionList /> : <CollectionScreen key={selected} name={selected} />;
}

const columns: readonly Column<Collection>[] = [
  nameColumn("Collection", () => "data"),
  textColumn("kind", "Kind", ({ kind, limit }) => (limit?.evicts ? `${kind} (cache)` : kind)),
  countColumn("size", "Entries", ({ size }) => size),
  countColumn("bytes", "Size", ({ bytes }) => bytes, formatBytes),
  textColumn("limit", "Limit", ({ limit: { entries, bytes } = {} }) => {
    const limits = [entries && `${formatCount(entries)} entries`, bytes && formatBytes(bytes)];
    return limits.filter(Boolean).join(", ") || "–";
  }),
];

function CollectionList() {
  const search = route.value.query;
  const list = useRead("collection.list", { search });
  const collections = list.value?.collections;
  return (
    <ScreenFrame title="Collections">
      <DataStatus of={list} />
      <SpaceNotices of={list.value} />
      {collections?.length === 0 && !list.value?.hasMore && (
        <Empty title="No collections">
          {search === ""
            ? "A map, a set, a cell or a list appears here once the application has opened it."
            : "No collection has a name that matches the search."}
        </Empty>
      )}
      {collections !== undefined && collections.length > 0 && (
        <DataTable
          name="collections"
          caption="Table of collections"
          isOnePage={list.value?.hasMore === true}
          columns={withSpace(columns)}
          rows={collections}
          keyOf={({ space, name }) => `${space} ${name}`}
        />
      )}
      {list.value?.hasMore && <MoreRows command="mosaik collections ls" />}
    </ScreenFrame>
  );
}
