import { signal, useSignal } from "@preact/signals";
import type { FailureGroup } from "mosaik";
import { sanitize } from "../../model/sanitize.ts";
import { ActionButton } from "../../parts/action-button.tsx";
import { formatCount, formatCountOf } from "../../parts/format.ts";
import { change, whyReadOnly } from "../../shell/server.ts";
import { FailureRow, patternOf } from "./failure-row.tsx";

/** The groups of failures that are listed until the reader asks for all. */
const groupsShown = 6;

/** The dead letters of a queue, or only those of the `chosen` group. */
export interface DeadLetters {
  readonly queue: string;
  readonly groups: readonly FailureGroup[];
  readonly chosen: FailureGroup | undefined;
}

/** A retry or a removal of many dead letters. It goes on while the user looks at other screens. */
interface BulkChange {
  readonly queue: string;
  readonly kind: "retry" | "remove";
  /** It is unknown for the dead letters of a key. */
  readonly total: number | undefined;
  readonly changed: number;
  readonly leftOut: number;
  readonly state: "running" | "stopping" | "stopped" | "done";
  readonly error?: string;
}

/** The last change of many dead letters that this page has started. */
const bulk = signal<BulkChange | undefined>(undefined);

/** The dead letters of a queue, grouped by their error. */
export function FailureGroups({ queue, groups, chosen }: DeadLetters) {
  const showsAll = useSignal(false);
  const shown = groups.filter(
    (group, at) => showsAll.value || at < groupsShown || group === chosen,
  );
  const showAll = (): void => {
    showsAll.value = true;
  };
  if (groups.length === 0) return null;
  return (
    <div class="part">
      <ul class="failures" aria-label="Failures by error">
        {shown.map((group) => (
          <FailureRow key={group.id} queue={queue} group={group} isChosen={group === chosen} />
        ))}
      </ul>
      {shown.length < groups.length && (
        <button type="button" onClick={showAll}>
          Show {formatCountOf(groups.length - shown.length, "rarer error")}
        </button>
      )}
    </div>
  );
}

/** Retries the dead letters. */
export function RetryAll(props: DeadLetters) {
  const { total, described } = selectionOf(props);
  if (total === 0) return null;
  return (
    <ActionButton
      label={props.chosen ? "Retry all of these" : "Retry all failed jobs"}
      question={`This puts ${described} back into the queue, with all attempts. A workflow keeps its completed steps.`}
      disabledBecause={whyDisabled()}
      run={() => changeAll("retry", props)}
    />
  );
}

/** Retries the dead letters that have a key. */
export function RetryKey(props: Omit<DeadLetters, "chosen"> & { readonly jobKey: string }) {
  const { queue, groups, jobKey } = props;
  if (groups.length === 0) return null;
  return (
    <ActionButton
      label="Retry the failed jobs of this key"
      question={`This puts the failed jobs with the key “${sanitize(jobKey, 100)}” back into the queue, with all attempts. A workflow keeps its completed steps.`}
      disabledBecause={whyDisabled()}
      run={() => changeAll("retry", { queue, groups, chosen: undefined }, jobKey)}
    />
  );
}

/** Removes the dead letters. It belongs in a danger zone. */
export function RemoveAll(props: DeadLetters) {
  const { total, described } = selectionOf(props);
  if (total === 0) return null;
  return (
    <ActionButton
      label={props.chosen ? "Remove all of these" : "Remove all failed jobs"}
      discards={`${described}, with all values, errors and logs`}
      disabledBecause={whyDisabled()}
      run={() => changeAll("remove", props)}
    />
  );
}

/** How far the last change of many dead letters has come, if it is about this queue. */
export function BulkProgress({ queue }: { readonly queue: string }) {
  const now = bulk.value;
  if (now?.queue !== queue) return null;
  const { kind, total, changed, leftOut, state, error } = now;
  const isOver = state === "done" || state === "stopped";
  const press = (): void => {
    bulk.value = isOver ? undefined : { ...now, state: "stopping" };
  };
  return (
    <div class={`notice bulk ${error === undefined ? "" : "error"}`}>
      <span role="status">
        {kind === "retry" ? "Retried" : "Removed"} {formatCount(changed)}
        {state === "done" || total === undefined
          ? ` job${changed === 1 ? "" : "s"}.`
          : ` of ${formatCountOf(total, "job")}.`}
        {leftOut > 0 &&
          ` Left out ${formatCount(leftOut)} that had changed${kind === "retry" ? " or can only be restarted" : ""}.`}
        {state === "stopped" &&
          (error === undefined ? " Stopped." : ` Stopped: ${sanitize(error, 300)}`)}
        {!isOver && " Keep this page open."}
      </span>
      {!isOver && total !== undefined && (
        <progress aria-label="Progress" max={total} value={changed + leftOut} />
      )}
      <button type="button" disabled={state === "stopping"} onClick={press}>
        {isOver ? "Hide this message" : "Stop"}
      </button>
    </div>
  );
}

function selectionOf({ groups, chosen }: DeadLetters) {
  const selected = chosen ? [chosen] : groups;
  const total = selected.reduce((sum, { jobs }) => sum + jobs, 0);
  const error = chosen
    ? ` with the error “${sanitize(patternOf(chosen.cause ?? chosen.error), 100)}”`
    : "";
  return {
    total,
    untilMs: Math.max(...selected.map(({ lastAt }) => lastAt.getTime())),
    described: `${formatCountOf(total, "failed job")}${error}`,
  };
}

function whyDisabled(): string | undefined {
  const isBusy = bulk.value?.state === "running" || bulk.value?.state === "stopping";
  return (
    whyReadOnly.value ??
    (isBusy ? "Other failed jobs are still being retried or removed." : undefined)
  );
}

async function changeAll(
  kind: BulkChange["kind"],
  letters: DeadLetters,
  key?: string,
): Promise<void> {
  const { queue, chosen } = letters;
  const { total: all, untilMs } = selectionOf(letters);
  const total = key === undefined ? all : undefined;
  const request = { queue, failure: chosen?.id, key, change: kind, untilMs };
  let progress: BulkChange = { queue, kind, total, changed: 0, leftOut: 0, state: "running" };
  bulk.value = progress;
  try {
    for (let cursor: string | undefined; progress.state === "running"; ) {
      const done = await change("queue.changeFailed", { ...request, cursor });
      cursor = done.cursor;
      const ifMoreRemain = bulk.value?.state === "stopping" ? "stopped" : "running";
      progress = {
        ...progress,
        changed: progress.changed + done.changed,
        leftOut: progress.leftOut + done.leftOut,
        state: cursor === undefined ? "done" : ifMoreRemain,
      };
      bulk.value = progress;
    }
  } catch (error) {
    const message = error instanceof Error ? error.message : String(error);
    bulk.value = { ...progress, state: "stopped", error: message };
  }
}
