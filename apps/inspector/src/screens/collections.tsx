import { type Collection, collectionsOf } from "../model/collections.ts";
import { type Column, DataTable } from "../parts/data-table.tsx";
import { formatCount } from "../parts/format.ts";
import { Link } from "../parts/peer.tsx";
import { Empty, ScreenFrame } from "../parts/states.tsx";
import { SafeText } from "../parts/text.tsx";
import { view } from "../shell/app.ts";
import { route, updateRoute } from "../shell/route.ts";
import { CollectionDetail } from "./collection-detail.tsx";

const columns: readonly Column<Collection>[] = [
  {
    name: "name",
    title: "Collection",
    by: ({ name }) => name,
    cell: ({ id, name }) => (
      <Link screen="collections" to={{ selected: id }}>
        <SafeText text={name} max={60} />
      </Link>
    ),
  },
  {
    name: "kind",
    title: "Kind",
    by: ({ kind }) => kind,
    cell: ({ kind }) => <SafeText text={kind} max={20} />,
  },
  {
    name: "size",
    title: "Items",
    numeric: true,
    by: ({ size }) => size,
    cell: ({ size }) => formatCount(size),
  },
  {
    name: "version",
    title: "Version",
    numeric: true,
    by: ({ version }) => version,
    cell: ({ version }) => formatCount(version),
  },
  {
    name: "copies",
    title: "Replicas",
    numeric: true,
    by: ({ copies }) => copies.size,
    cell: ({ copies }) => copies.size,
  },
  {
    name: "agree",
    title: "Consistency",
    by: ({ diverged }) => (diverged ? 1 : 0),
    cell: ({ diverged }) => (diverged ? <strong class="bad">differ</strong> : "identical"),
  },
];

/** The list of collections, or the details of the selected one. */
export function Collections() {
  const collections = collectionsOf(view.value.snapshot);
  const { selected, query } = route.value;
  const collection = collections.find(({ id }) => id === selected);
  if (collection !== undefined)
    return <CollectionDetail key={collection.id} collection={collection} />;
  const rows = collections.filter(({ name }) => name.toLowerCase().includes(query.toLowerCase()));
  return (
    <ScreenFrame title="Collections">
      {collections.length === 0 ? (
        <Empty title="No collections">
          No inspected node has a collection open. Open one with{" "}
          <code>node.collections.writer(…)</code>.
        </Empty>
      ) : (
        <DataTable
          name="collections"
          caption="Collections"
          columns={columns}
          rows={rows}
          keyOf={({ id }) => id}
          onPick={({ id }) => updateRoute({ selected: id })}
        />
      )}
    </ScreenFrame>
  );
}
