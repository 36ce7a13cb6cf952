import { watchNetwork } from "@mosaik/operations";
import type { InspectFlags } from "../config/options.ts";
import type { Environment } from "../environment.ts";
import { CliError } from "../errors.ts";
import { readKeyOf } from "../network/inspect.ts";
import { type CliNode, withNode } from "../network/join.ts";
import { pause } from "../output/repeat.ts";
import { openScreen, type Screen } from "../terminal/screen.ts";
import { paint } from "../terminal/text.ts";
import { initialState, press, rowsOf, type Sample, type TopRows, type TopState } from "./state.ts";
import { renderTop } from "./view.ts";

/** Options of `top`. */
export type TopOptions = InspectFlags & { readonly every?: number | undefined };

const everyMsDefault = 1_000;

/** Shows a live dashboard of the network until the user quits. */
export async function top(environment: Environment, options: TopOptions): Promise<void> {
  const { stdin: input, stdout: output } = environment;
  if (output.isTTY !== true || !isTerminal(input)) {
    const hint = "mosaik peers ls --watch";
    throw new CliError("USAGE", "top needs a terminal", { hint });
  }
  await withNode(environment, options, async ({ node, signal }) => {
    const key = await readKeyOf(environment, options);
    const { NO_COLOR, TERM } = environment.env;
    const color = options.color && !NO_COLOR && TERM !== "dumb";
    // the streams of a terminal have these types
    using show = new Dashboard(node.name, openScreen(output as NodeJS.WriteStream), color);
    using _ = keysOf(input, (pressed) => show.press(pressed));
    await watch(node, key, AbortSignal.any([signal, show.ended]), options.every, show).catch(
      (error: unknown) => {
        if (!show.ended.aborted) throw error;
      },
    );
  });
}

/** The dashboard: its screen, rows and selected view. */
class Dashboard implements Disposable {
  readonly #network: string;
  readonly #screen: Screen;
  readonly #color: boolean;
  readonly #end = new AbortController();
  #choice: TopState = initialState;
  #rows: TopRows | undefined;

  constructor(network: string, screen: Screen, color: boolean) {
    this.#network = network;
    this.#screen = screen;
    this.#color = color;
    this.#draw();
  }

  /** Aborts when the user quits. */
  get ended(): AbortSignal {
    return this.#end.signal;
  }

  /** Shows new rows. */
  update(rows: TopRows): void {
    this.#rows = rows;
    this.#draw();
  }

  /** Handles a key press. */
  press(key: string): void {
    const next = press(this.#choice, key);
    if (next === "quit") return this.#end.abort();
    this.#choice = next;
    this.#draw();
  }

  [Symbol.dispose](): void {
    this.#screen.close();
  }

  #draw(): void {
    const lines = renderTop(this.#network, this.#rows, this.#choice, this.#screen);
    this.#screen.draw(lines.map((line) => paint(line, this.#screen.columns, this.#color)));
  }
}

async function watch(
  node: CliNode,
  key: string | undefined,
  signal: AbortSignal,
  everyMs: number = everyMsDefault,
  show: Dashboard,
): Promise<void> {
  using network = watchNetwork(node, { key, everyMs });
  let before: Sample | undefined;
  for (;;) {
    const reports = network.reports.filter(({ peer }) => peer !== node.peer);
    const now = { at: performance.now(), reports, health: network.assess() };
    if (reports.some((report) => report.node !== undefined)) show.update(rowsOf(before, now));
    before = now;
    await pause(everyMs, signal);
  }
}

type TerminalInput = Environment["stdin"] & { setRawMode(raw: boolean): unknown };

function isTerminal(input: Environment["stdin"]): input is TerminalInput {
  return input.isTTY === true && "setRawMode" in input;
}

function keysOf(input: TerminalInput, pressed: (key: string) => void): Disposable {
  const read = (chunk: Buffer | string): void => {
    // an escape sequence is one key; several keys can arrive together
    // biome-ignore lint/suspicious/noControlCharactersInRegex: escape sequences of terminals
    const keys = String(chunk).match(/\u001b(?:\[[0-9;]*[A-Za-z~])?|[\s\S]/gu) ?? [];
    for (const key of keys) pressed(key);
  };
  input.setRawMode(true);
  input.on("data", read);
  input.resume();
  return {
    [Symbol.dispose]: () => {
      input.off("data", read);
      input.setRawMode(false);
      input.pause();
    },
  };
}
