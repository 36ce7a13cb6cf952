import type { CatchUpProgress } from "@mosaik/groups";
import { catchUpShare, formatCatchUp } from "mosaik/internal";

/** A progress bar for a member that is catching up, with the phase in words. */
export function CatchUpBar({ progress }: { readonly progress: CatchUpProgress }) {
  return (
    <span class="fill">
      <progress value={catchUpShare(progress)} aria-label="Catch-up progress" />
      {formatCatchUp(progress)}
    </span>
  );
}
