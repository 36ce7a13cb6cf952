import { sanitize } from "../../model/sanitize.ts";
import type { OutputOf } from "../../shell/server.ts";

type Preview = OutputOf<"collection.preview">;

/** What saving an entry changes, for its confirmation. */
export function EntryChanges({ preview }: { readonly preview: Preview }) {
  const { differences, typeChanges, unlisted } = preview;
  return (
    <div class="entry-changes">
      {typeChanges.length > 0 && (
        <div class="notice warning">
          <strong>
            Types change. A program that expects the old types cannot read this entry.
          </strong>
          <Changes label="Changes of types" changes={typeChanges} />
        </div>
      )}
      {differences.length > 0 && <Changes label="Differences" changes={differences} />}
      {unlisted > 0 && <p>There are {unlisted.toLocaleString("en")} more differences.</p>}
    </div>
  );
}

function Changes(props: { readonly label: string; readonly changes: Preview["differences"] }) {
  return (
    <ul aria-label={props.label}>
      {props.changes.map(({ path, change }, at) => (
        <li key={at}>
          <b>{sanitize(path, 400)}</b>: {sanitize(change, 400)}
        </li>
      ))}
    </ul>
  );
}
