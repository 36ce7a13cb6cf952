import { defaultSpace, spaceOfMachine } from "@mosaik/store/internal";
import type { Problem } from "mosaik/operations";
import { Link } from "../../parts/peer.tsx";
import { view } from "../../shell/app.ts";
import type { End } from "./flows.ts";
import { isMissing } from "./missing.ts";
import { stalledChannels } from "./stalled.ts";

/** What is wrong with some ends. `problem` is undefined if the verdict does not list it, as for a function without a handler. */
export interface Mark {
  readonly text: string;
  readonly severity: Problem["severity"];
  readonly problem: Problem | undefined;
}

/** The mark for the most severe problem of these ends, if they have one. Missing nodes come first. */
export function markOf(ends: readonly End[]): Mark | undefined {
  const missing = ends.filter(isMissing);
  const ids = new Set((missing.length > 0 ? missing : ends).map(({ id }) => id));
  const problem = view.value.problems.find(
    ({ subject, causedBy }) => ids.has(endIdOf(subject)) || causedBy.some((peer) => ids.has(peer)),
  );
  if (missing.length > 0) {
    const text = ends.length === 1 ? "missing" : `${missing.length} missing`;
    return { text, severity: "error", problem };
  }
  const [space] = ends.flatMap(({ id }) => stalledChannels(view.value).get(id) ?? []);
  if (space !== undefined)
    return { text: "cannot commit", severity: "error", problem: problemOfSpace(space) };
  const lacks = ends.flatMap((end) => (end.kind === "node" ? [] : (end.lacks ?? [])));
  if (lacks.length > 0) {
    const text = ends.length === 1 ? `no ${lacks[0]}` : `${lacks.length} unserved`;
    return { text, severity: problem?.severity ?? "warning", problem };
  }
  return problem && { text: problem.severity, severity: problem.severity, problem };
}

function problemOfSpace(space: string): Problem | undefined {
  const { problems, groups } = view.value;
  const group = groups.find(({ name }) => spaceOfMachine(name) === space);
  return problems.find(({ subject: { kind, id } }) =>
    kind === "data" ? (id || defaultSpace) === space : kind === "group" && id === group?.id,
  );
}

function endIdOf({ kind, id }: Problem["subject"]): string {
  if (kind === "node") return id;
  return `${kind === "log" ? "event-log" : kind} ${id}`;
}

/** A mark, which links to its problem on the overview if it has one. */
export function MarkLink({ mark: { text, severity, problem } }: { readonly mark: Mark }) {
  const style = `problem-mark is-${severity}`;
  const label = (
    <span title={problem?.title}>
      <span aria-hidden="true">▲</span> {text}
    </span>
  );
  if (problem === undefined) return <span class={style}>{label}</span>;
  return (
    <Link class={style} screen="overview" to={{ screenState: { problem: problem.id } }}>
      {label}
    </Link>
  );
}
