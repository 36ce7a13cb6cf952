import type { Signal } from "@preact/signals";
import { formatCount } from "./format.ts";

/** The line under a table that a node sends a page at a time. `start` is empty on the first page. */
export function Pager(props: {
  readonly shown: number;
  readonly total: number;
  readonly start: Signal<string>;
  readonly next: string | undefined;
}) {
  const { shown, total, start, next } = props;
  const turnTo = (page: string) => (): void => {
    start.value = page;
  };
  return (
    <p class="hint">
      {formatCount(shown)} of {formatCount(total)}{" "}
      {start.value !== "" && (
        <button type="button" onClick={turnTo("")}>
          First page
        </button>
      )}{" "}
      {next !== undefined && (
        <button type="button" onClick={turnTo(next)}>
          Next page
        </button>
      )}
    </p>
  );
}
