import type { ComponentChildren } from "preact";
import { sanitize } from "../../model/sanitize.ts";
import { formatCount } from "../../parts/format.ts";
import { describeRows, Pager, pageStart } from "../../parts/pager.tsx";
import { shortenerOf } from "../../parts/shorten-ids.ts";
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
  /** How many jobs match, if that is known. */
  readonly total?: number;
  /** What is shown if no job matches. */
  readonly children: ComponentChildren;
}) {
  const { queue, filter, total, children } = props;
  const start = pageStart();
  const page = useRead("queue.jobs", { queue, filter, start });
  const { jobs = [], skipped = 0 } = page.value ?? {};
  const shorten = shortenerOf(
    jobs.map(({ id }) => id),
    40,
  );
  const isSearch = "idPrefix" in filter || "key" in filter;
  const isDelayed = "state" in filter && filter.state === "delayed";
  const hasKeys = !("key" in filter) && jobs.some(({ key }) => key !== undefined);
  const hasWaits = jobs.some(({ waiting }) => waiting);
  const hasReasons = jobs.some(({ reason }) => reason);
  return (
    <>
      <DataStatus of={page} />
      {page.value !== undefined && jobs.length === 0 && start === "" && (
        <p class="no-jobs">{children}</p>
      )}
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
                  <th scope="row" title={sanitize(id, 256)}>
                    <JobLink queue={queue} id={id}>
                      <SafeText text={shorten(id)} max={256} />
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
      <Pager
        place={page.value && { ...page.value, rows: describeRows(skipped, jobs.length, total) }}
        pins={"state" in filter ? { tab: filter.state } : {}}
      />
    </>
  );
}
