import type { Problem } from "mosaik/operations";
import { Link } from "../../parts/peer.tsx";
import { view } from "../../shell/app.ts";
import type { End } from "./flows.ts";
import { isMissing } from "./missing.ts";

/** What is wrong with some ends. The graph can see that a node or a handler is missing before the verdict has a problem. */
export interface Mark {
  readonly text: string;
  readonly severity: Problem["severity"];
  readonly problem: Problem | undefined;
}

/** The mark for the most severe problem of these ends, if they have one. Missing nodes come first. */
export function markOf(ends: readonly End[]): Mark | undefined {
  const missing = ends.filter(isMissing);
  const ids = new Set((missing.length > 0 ? missing : ends).map(subjectIdOf));
  const problem = view.value.problems.find(
    ({ subject, causedBy }) => ids.has(endIdOf(subject)) || causedBy.some((peer) => ids.has(peer)),
  );
  if (missing.length > 0) {
    const text = ends.length === 1 ? "missing" : `${missing.length} missing`;
    return { text, severity: "error", problem };
  }
  const lacks = ends.flatMap((end) => (end.kind === "node" ? [] : (end.lacks ?? [])));
  if (lacks.length > 0) {
    const text = ends.length === 1 ? `no ${lacks[0]}` : `${lacks.length} unserved`;
    return { text, severity: problem?.severity ?? "warning", problem };
  }
  return problem && { text: problem.severity, severity: problem.severity, problem };
}

/** The verdict knows a consumer group without a worker as a problem of its stream. */
function subjectIdOf(end: End): string {
  const isDeserted = end.kind === "consumer group" && end.lacks !== undefined;
  return isDeserted ? `stream ${end.address?.selected}` : end.id;
}

function endIdOf({ kind, id }: Problem["subject"]): string {
  if (kind === "node") return id;
  return `${kind === "log" ? "event-log" : kind} ${id}`;
}

/** A mark as a link to its problem on the overview, or to the verdict there if it has no problem. */
export function MarkLink({ mark: { text, severity, problem } }: { readonly mark: Mark }) {
  const screenState = { problem: problem?.id ?? "" };
  return (
    <Link class={`problem-mark is-${severity}`} screen="overview" to={{ screenState }}>
      <span title={problem?.title}>
        <span aria-hidden="true">▲</span> {text}
      </span>
    </Link>
  );
}
