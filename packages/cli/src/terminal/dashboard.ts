import { isTool } from "@mosaik/primitives/internal";
import { advanceWindow, type RateWindow } from "mosaik/internal";
import { type NodeReport, watchNetwork } from "mosaik/operations";
import { pause } from "../output/repeat.ts";
import { paint } from "../output/text.ts";
import { openScreen, type Screen } from "./screen.ts";
import { initialState, press, rowsOf, type TopRows, type TopState, timeBetween } from "./state.ts";
import { type DashboardPage, renderTop } from "./view.ts";

/** Options of {@link showDashboard}. */
export interface DashboardOptions {
  /** The terminal's input. It is in raw mode while the dashboard is open. */
  readonly input: NodeJS.ReadStream;
  /** The terminal's output. */
  readonly output: NodeJS.WriteStream;
  /** Whether to use colours. */
  readonly color: boolean;
  /** The read key of the nodes, if they require one. */
  readonly readKey?: string | undefined;
  /** The time between two updates, in milliseconds. Default: 1,000. */
  readonly everyMs?: number | undefined;
  /** An additional tab, which is shown first. */
  readonly page?: DashboardPage;
  /** Closes the dashboard when it aborts. */
  readonly signal: AbortSignal;
}

/** How the user closed the dashboard: with `q`, or with Ctrl-C or by closing the terminal. */
export type DashboardEnd = "quit" | "interrupt";

/**
 * Shows the full-screen dashboard of `mosaik top` for the network of a node, and restores the terminal afterwards.
 *
 * @returns How the user closed the dashboard.
 * @throws The reason of `signal` if it aborts.
 */
export async function showDashboard(
  node: Parameters<typeof watchNetwork>[0] & { readonly network: string },
  options: DashboardOptions,
): Promise<DashboardEnd> {
  const { readKey, everyMs = 1_000 } = options;
  using network = watchNetwork(node, { readKey, everyMs });
  using dashboard = new Dashboard(node.network, options);
  using _ = readKeys(options.input, (pressed) => dashboard.press(pressed));
  const signal = AbortSignal.any([options.signal, dashboard.closed]);
  let windows: Windows = new Map();
  try {
    for (;;) {
      // As in the verdict, every node counts unless it is a tool, even the dashboard's own node.
      const { me, peers } = node.discovery.catalog.value;
      const tools = new Set<string>(
        [me, ...peers.values()].filter(({ tags }) => isTool(tags)).map(({ peer }) => peer),
      );
      const reports = network.reports.filter(
        (report) => !tools.has(report.peer) && !isTool(report.node?.tags ?? []),
      );
      windows = advanceWindows(windows, reports);
      const before = [...windows.values()].map((window) => window.before);
      const health = network.assess();
      // Nodes that cannot be inspected never answer, and the verdict says why.
      const hasAnswer =
        health.problems.length > 0 || reports.some((report) => report.node !== undefined);
      // Once there are rows, they are updated even if no node answers: the last ones may have died.
      if (hasAnswer || dashboard.hasRows) dashboard.update(rowsOf(health, reports, before));
      await pause(everyMs, signal);
    }
  } catch (error) {
    if (dashboard.end === undefined) throw error;
    return dashboard.end;
  }
}

/** The earlier reports of each node, from which its rates are computed. */
type Windows = ReadonlyMap<string, RateWindow<NodeReport>>;

function advanceWindows(windows: Windows, reports: readonly NodeReport[]): Windows {
  const read = reports.filter(({ readAt }) => readAt !== undefined);
  return new Map(
    read.map((report) => [
      report.peer,
      advanceWindow(windows.get(report.peer), report, (earlier) => timeBetween(earlier, report)),
    ]),
  );
}

/** The screen of the dashboard, with its rows and the selected view. */
class Dashboard implements Disposable {
  readonly #network: string;
  readonly #screen: Screen;
  readonly #color: boolean;
  readonly #page: DashboardPage | undefined;
  readonly #closed = new AbortController();
  #state: TopState;
  #rows: TopRows | undefined;
  /** Set when the user has closed the dashboard. */
  end: DashboardEnd | undefined;

  constructor(network: string, { output, color, page }: DashboardOptions) {
    this.#network = network;
    this.#screen = openScreen(output);
    this.#color = color;
    this.#page = page;
    this.#state =
      page === undefined ? initialState : { ...initialState, hasPage: true, tab: "page" };
    this.#draw();
  }

  /** Aborts when the user closes the dashboard. */
  get closed(): AbortSignal {
    return this.#closed.signal;
  }

  get hasRows(): boolean {
    return this.#rows !== undefined;
  }

  update(rows: TopRows): void {
    this.#rows = rows;
    this.#draw();
  }

  press(key: string): void {
    const isHandled = this.#state.tab === "page" && this.#page?.press(key) === true;
    const next = isHandled ? this.#state : press(this.#state, key);
    if (typeof next === "string") {
      this.end ??= next;
      return this.#closed.abort();
    }
    this.#state = next;
    this.#draw();
  }

  [Symbol.dispose](): void {
    this.#screen.close();
  }

  #draw(): void {
    const lines = renderTop(this.#network, this.#rows, this.#state, this.#screen, this.#page);
    this.#screen.draw(lines.map((line) => paint(line, this.#screen.columns, this.#color)));
  }
}

function readKeys(input: NodeJS.ReadStream, pressed: (key: string) => void): Disposable {
  const read = (chunk: Buffer | string): void => {
    // An escape sequence is one key, and several keys can arrive in one chunk.
    // biome-ignore lint/suspicious/noControlCharactersInRegex: escape sequences of terminals
    const keys = String(chunk).match(/\u001b(?:\[[0-9;]*[A-Za-z~]|O[A-Z])?|[\s\S]/gu) ?? [];
    // In application mode, a terminal sends the arrow keys with "O" instead of "[".
    for (const key of keys) pressed(key.replace("\u001bO", "\u001b["));
  };
  // A terminal that was closed ends or fails its input, which counts as Ctrl-C.
  const hangUp = (): void => pressed("\u0003");
  input.on("data", read).on("end", hangUp).on("error", hangUp);
  input.setRawMode(true).resume();
  return {
    [Symbol.dispose]: () => {
      input.setRawMode(false).pause();
      input.off("data", read).off("end", hangUp).off("error", hangUp);
    },
  };
}
