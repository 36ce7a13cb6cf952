import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { formatCount } from "../../parts/format.ts";
import { SafeText } from "../../parts/text.tsx";
import { Time } from "../../parts/time.tsx";
import { useRead } from "../../parts/use-read.ts";
import type { InputOf } from "../../shell/server.ts";
import { DataStatus } from "../data/states.tsx";
import { JobLink, QueueLink, State } from "./links.tsx";
import { Waits } from "./waits.tsx";

type Filter = InputOf<"queue.jobs">["filter"];

/** The jobs that match a filter, a page at a time. Give it a `key` that changes with the filter. */
export function JobList(props: {
  readonly queue: string;
  readonly filter: Filter;
  /** What is shown if no job matches. */
  readonly children: ComponentChildren;
}) {
  const { queue, filter, children } = props;
  /** The cursors of the pages that have led to the present page. */
  const cursors = useSignal<readonly string[]>([]);
  const page = useRead("queue.jobs", { queue, filter, cursor: cursors.value.at(-1) });
  const { jobs = [], cursor } = page.value ?? {};
  const turn = (to: readonly string[]) => (): void => {
    cursors.value = to;
  };
  const isSearch = "idPrefix" in filter || "key" in filter;
  const isDelayed = "state" in filter && filter.state === "delayed";
  const hasKeys = !("key" in filter) && jobs.some(({ key }) => key !== undefined);
  const hasWaits = jobs.some(({ waiting }) => waiting);
  const hasReasons = jobs.some(({ reason }) => reason);
  return (
    <>
      <DataStatus of={page} />
      {page.value !== undefined && jobs.length === 0 && <p class="no-jobs">{children}</p>}
      {jobs.length > 0 && (
        <div class="table rows job-table jobs" role="region" aria-label="Jobs" tabIndex={0}>
          <table>
            <thead>
              <tr>
                <th scope="col">Job</th>
                {isSearch && <th scope="col">State</th>}
                {hasKeys && <th scope="col">Key</th>}
                {hasWaits && <th scope="col">Waits for</th>}
                {hasReasons && <th scope="col">Last error</th>}
                <th scope="col">Value</th>
                <th scope="col" class="number">
                  Attempts
                </th>
                <th scope="col">{isDelayed ? "Due" : "Since"}</th>
              </tr>
            </thead>
            <tbody>
              {jobs.map(({ id, state, key = "", reason = "", value, attempt, at, waiting }) => (
                <tr key={id}>
                  <th scope="row">
                    <JobLink queue={queue} id={id}>
                      <SafeText text={id} max={40} />
                    </JobLink>
                  </th>
                  {isSearch && (
                    <td>
                      <State of={state} />
                    </td>
                  )}
                  {hasKeys && (
                    <td data-title="Key">
                      {key !== "" && (
                        <QueueLink queue={queue} show={{ key }}>
                          <SafeText text={key} max={24} />
                        </QueueLink>
                      )}
                    </td>
                  )}
                  {hasWaits && (
                    <td class="clipped waits" data-title={waiting && "Waits for"}>
                      {waiting && <Waits of={waiting} />}
                    </td>
                  )}
                  {hasReasons && (
                    <td class="clipped reason">
                      <SafeText text={reason} max={300} />
                    </td>
                  )}
                  <td class="clipped">
                    <code>
                      <SafeText text={value.text + (value.isCut ? "…" : "")} max={200} />
                    </code>
                  </td>
                  <td class="number" data-title="Attempts">
                    {formatCount(attempt)}
                  </td>
                  <td>
                    <Time at={at} />
                  </td>
                </tr>
              ))}
            </tbody>
          </table>
        </div>
      )}
      {(cursor !== undefined || cursors.value.length > 0) && (
        <div class="pages">
          <button
            type="button"
            disabled={cursors.value.length === 0}
            onClick={turn(cursors.value.slice(0, -1))}
          >
            Previous page
          </button>
          <span class="hint">Page {formatCount(cursors.value.length + 1)}</span>
          {/* It stays enabled while the next page loads, or it would lose the focus. */}
          <button
            type="button"
            disabled={page.value !== undefined && cursor === undefined}
            onClick={turn(cursors.value.concat(cursor ?? []))}
          >
            Next page
          </button>
        </div>
      )}
    </>
  );
}
