import { isDataNodeOffered, isStoreDown } from "../../model/outage.ts";
import { Link } from "../../parts/peer.tsx";
import { Empty, Skeleton } from "../../parts/states.tsx";
import { SafeText } from "../../parts/text.tsx";
import type { Polled } from "../../parts/use-read.ts";
import { view } from "../../shell/app.ts";

/** Shows that stored data is loading, or why it could not be read. */
export function DataStatus({ of: { value, error } }: { readonly of: Polled<unknown> }) {
  // The frame of the screen names the data nodes that are down. A read would take a while to fail.
  if (isStoreDown(view.value) && error?.retryable !== false)
    return value === undefined ? (
      <p class="hint">This cannot be read until a data node runs.</p>
    ) : null;
  if (error === undefined) return value === undefined ? <Skeleton /> : null;
  if (value === undefined && error.code === "UNAVAILABLE" && !isDataNodeOffered(view.value))
    return <NoDataNodes />;
  return (
    <p class="notice error">
      This could not be read: <SafeText text={error.message.replace(/[^.?]$/, "$&.")} max={400} />{" "}
      {value !== undefined && "The last known state is shown. "}
      {error.retryable && <Link screen="storage">See the data nodes</Link>}
    </p>
  );
}

/** Says that a table has only the first rows. */
export function MoreRows({ command }: { readonly command: string }) {
  return (
    <p class="hint">
      There may be more. Search for the start of a name to reach any of them. <code>{command}</code>{" "}
      lists them too.
    </p>
  );
}

/** Explains how to get a data node. It is only for a network that has never had one. */
export function NoDataNodes() {
  return (
    <Empty title="No data nodes">
      None of the inspected nodes is a data node. Run <code>mosaik node --dir data</code>, or pass{" "}
      <code>dir</code> to <code>createNode</code>.
    </Empty>
  );
}
