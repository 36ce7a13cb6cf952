import { defaultSpace } from "@mosaik/store/internal";
import { formatSpan } from "mosaik/internal";
import { movesIn, spacesIn } from "../../model/data.ts";
import { type Column, textColumn } from "../../parts/data-table.tsx";
import { Link } from "../../parts/peer.tsx";
import { SafeText } from "../../parts/text.tsx";
import { clock, view } from "../../shell/app.ts";

/** True if the network has several spaces. Otherwise no screen uses the word. */
export function hasSpaces(): boolean {
  return spacesIn(view.value).length > 1;
}

/** Adds a column for the space after the first one, if there are several spaces. */
export function withSpace<Row extends { readonly space?: string | undefined }>(
  columns: readonly Column<Row>[],
): readonly Column<Row>[] {
  if (!hasSpaces()) return columns;
  const column = textColumn<Row>("space", "Space", ({ space = defaultSpace }) => space);
  return columns.toSpliced(1, 0, column);
}

/** Names the space of the thing that a screen shows, if there are several. */
export function SpaceBadge({
  of,
}: {
  readonly of: { readonly space?: string | undefined } | undefined;
}) {
  if (of === undefined || !hasSpaces()) return null;
  return (
    <span class="tag">
      space <SafeText text={of.space ?? defaultSpace} max={40} />
    </span>
  );
}

/** Says which spaces are missing from a list, and which moves are under way. */
export function SpaceNotices(props: {
  readonly of: { readonly silentSpaces: readonly string[] } | undefined;
}) {
  // The view may show the loss of a space before the list is read again.
  const lost = spacesIn(view.value).filter(({ isLost }) => isLost);
  const silent = new Set([...(props.of?.silentSpaces ?? []), ...lost.map(({ name }) => name)]);
  if (!hasSpaces() && silent.size === 0) return null;
  return (
    <>
      {[...silent].map((space) => (
        <p key={space} class="notice warning">
          The space{" "}
          <strong>
            <SafeText text={space} max={40} />
          </strong>{" "}
          does not answer, so what it holds is not listed.{" "}
          <Link screen="storage">See the data nodes</Link>
        </p>
      ))}
      <Moves />
    </>
  );
}

const phases = {
  "finishing-jobs": "Running jobs are being finished, and no new job starts.",
  "finishing-locks": "Held locks are being released, and no new lock is granted.",
  frozen: "Writes wait while the data is copied.",
  arriving: "Writes wait while the data is copied.",
  moved: "Writes wait until the new space takes over.",
} as const;

/** The moves that are under way. */
export function Moves() {
  return (
    <>
      {movesIn(view.value.snapshot).map(({ id, from, to, set, startedAt, phase }) => {
        const names = [set.collections, set.locks, set.elections, set.schedules].flat();
        return (
          <p key={`${from} ${id}`} class="notice" data-testid="move">
            <strong>
              Moving <SafeText text={names.join(", ")} max={160} />
            </strong>{" "}
            <SafeText text={`from the space ${from} to ${to}`} max={100} />, for{" "}
            {formatSpan(Math.max(0, clock.value - startedAt))}. {phases[phase]}
          </p>
        );
      })}
    </>
  );
}
