import { useRef } from "preact/hooks";
import { pageParameter, route, updateRoute } from "../shell/route.ts";
import { formatCount } from "./format.ts";
import "../styles/pager.css";

/** What a page shows, and the starts of the pages that it leads to. The start of the first page is empty. */
export interface PagePlace {
  /** Says which rows it shows. */
  readonly rows: string;
  readonly previous?: string | undefined;
  readonly next?: string | undefined;
  readonly last?: string | undefined;
}

const pageLabels = ["First page", "Previous page", "Next page", "Last page"] as const;

/** The start of the page that the address names. */
export function pageStart(): string {
  return route.value.screenState[pageParameter] ?? "";
}

/** Says which rows a page shows, such as `51–100 of 5,000`. */
export function describeRows(skipped: number, shown: number, total?: number): string {
  if (shown === 0) return skipped === 0 ? "" : "Nothing is left on this page.";
  const end = skipped + shown;
  const rows = `${shown === 1 ? "" : `${formatCount(skipped + 1)}–`}${formatCount(end)}`;
  // Rows that were removed from earlier pages can leave the total below the numbers of this page.
  return total === undefined || total < end ? `Rows ${rows}` : `${rows} of ${formatCount(total)}`;
}

/** Turns the pages of a list. The place is part of the address, so it survives a reload and Back. */
export function Pager(props: {
  /** It is `undefined` while the page is being read. */
  readonly place: PagePlace | undefined;
  /** Whether there is a button for the last page. */
  readonly hasLast?: boolean;
  /** The labels of the buttons for the first, previous, next and last page. */
  readonly labels?: readonly [string, string, string, string];
  /** The parameter of the address that holds the start. */
  readonly parameter?: string;
  /** Further state of the screen, without which a start would mean something else. */
  readonly pins?: Readonly<Record<string, string>>;
}) {
  const { place, hasLast, labels = pageLabels, parameter = pageParameter, pins } = props;
  // The buttons stay as they are while a page loads, or the pressed one would lose the focus.
  const shown = useRef(place);
  shown.current = place ?? shown.current;
  const { rows = "", previous, next, last } = shown.current ?? {};
  const { screenState } = route.value;
  const first = (screenState[parameter] ?? "") === "" ? undefined : "";
  const starts = [first, previous, next, ...(hasLast ? [next === undefined ? next : last] : [])];
  const turnTo = (start: string | undefined) => (): void => {
    if (start === undefined || (place === undefined && start !== "")) return;
    updateRoute({ screenState: { ...screenState, ...pins, [parameter]: start } });
  };
  return (
    <div class="pager">
      <span class="hint">{rows}</span>
      {starts.some((start) => start !== undefined) && (
        <span class="turns">
          {starts.map((start, at) => (
            <button key={at} type="button" disabled={start === undefined} onClick={turnTo(start)}>
              {labels[at]}
            </button>
          ))}
        </span>
      )}
    </div>
  );
}
