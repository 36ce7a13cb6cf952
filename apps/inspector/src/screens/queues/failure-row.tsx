import type { FailureGroup } from "mosaik";
import { formatAge, formatCountOf, formatDateTime } from "../../parts/format.ts";
import { SafeText } from "../../parts/text.tsx";
import { clock } from "../../shell/app.ts";
import { QueueLink } from "./links.tsx";

/** A group writes `#` for each word that may differ from job to job, which would look like a part of the message. */
export function patternOf(error: string): string {
  return error.replace(/#(?!\w)/g, "…");
}

/** The dead letters that share an error, with the root cause first. It links to those jobs. */
export function FailureRow(props: {
  readonly queue: string;
  readonly group: FailureGroup & { readonly mayBeMixed?: boolean };
  readonly namesQueue?: boolean;
  readonly isChosen?: boolean;
}) {
  const { queue, group, namesQueue, isChosen = false } = props;
  const { id, error, cause, jobs, lastAt } = group;
  const age = formatAge(lastAt, clock.value);
  return (
    <li>
      <QueueLink queue={queue} show={{ tab: "failed", failure: id }} current={isChosen}>
        <strong class="size">{formatCountOf(jobs, "job")}</strong>
        <span class="cause">
          <SafeText text={patternOf(cause ?? error)} max={300} />
          {cause !== undefined && (
            <small>
              thrown as <SafeText text={patternOf(error)} max={300} />
            </small>
          )}
          {group.mayBeMixed && <small>too many jobs to tell their ports and codes apart</small>}
        </span>
        {namesQueue && (
          <span class="tag">
            <SafeText text={queue} max={40} />
          </span>
        )}
        <small class="last" title={formatDateTime(lastAt)}>
          {age === "now" ? "just now" : `last ${age}`}
        </small>
      </QueueLink>
    </li>
  );
}
