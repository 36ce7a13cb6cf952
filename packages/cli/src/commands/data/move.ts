import { isMosaikError } from "@mosaik/primitives";
import { formatBytes, quoteArguments, quoteForShell } from "@mosaik/primitives/internal";
import {
  cancelMove,
  defaultSpace,
  type Move,
  type MovePlan,
  type MoveProgress,
  moveData,
  planMove,
  readMove,
} from "@mosaik/store/internal";
import { formatDuration } from "mosaik/internal";
import type { ActFlags } from "../../config/options.ts";
import type { Environment } from "../../environment.ts";
import { CliError } from "../../errors.ts";
import { type ClientNode, deadlineOf, type NodeSession, withNode } from "../../network/join.ts";
import { confirm } from "../../output/confirm.ts";
import { factLines, notice, Printer } from "../../output/printer.ts";
import { ProgressLine, progressEveryMs } from "../../output/progress.ts";
import type { Line } from "../../output/text.ts";
import { checkAllAnswered, connectToData, connectToSpaces, quoted } from "./data-nodes.ts";

/** Options of `data move`. `drain` is in milliseconds. */
export type MoveFlags = ActFlags & {
  readonly to?: string | undefined;
  readonly from?: string | undefined;
  readonly lock?: readonly string[] | undefined;
  readonly election?: readonly string[] | undefined;
  readonly schedule?: readonly string[] | undefined;
  readonly force?: boolean | undefined;
  readonly drain?: number | undefined;
  readonly dryRun?: boolean | undefined;
  readonly cancel?: boolean | undefined;
};

type MoveRoute = Pick<Move, "from" | "to" | "set">;

const unfinishedText = "the data nodes will call the move off, or finish it if it is too late";

/** Moves collections, queues, event logs and locks to another space, or calls such a move off. */
export async function move(
  environment: Environment,
  collections: readonly string[],
  options: MoveFlags,
): Promise<void> {
  if (options.cancel) return callOff(environment, options);
  const {
    to,
    from,
    lock: locks = [],
    election: elections = [],
    schedule: schedules = [],
  } = options;
  if (to === undefined || [collections, locks, elections, schedules].flat().length === 0) {
    const message = "a move needs --to, and a name, --lock, --election or --schedule";
    throw new CliError("USAGE", message, { hint: completedMove(collections, options) });
  }
  const request = { to, ...(from && { from }), collections, locks, elections, schedules };
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    const { client } = await connectToData(environment, options, session, "act");
    const plan = await planMove(client, request, { signal: session.deadline });
    if (plan.from === plan.to && !plan.isUnderWay)
      return printMoved(printer, plan, { outcome: "already-there" });
    if (options.dryRun) printer.one({ plan }, () => planLines(plan));
    else if (printer.format === "json") notice(environment, options, textOf(planLines(plan)));
    else printer.one({ plan }, () => planLines(plan));

    const { force = false, drain: drainMs } = options;
    if (plan.objections.length > 0 && !force) {
      throw new CliError("REJECTED", `nothing was moved: ${plan.objections.join("; ")}`, {
        hint: "move those together, or add --force if they are no longer used together",
      });
    }
    if (options.dryRun) return;
    const question = `${plan.isUnderWay ? "continue to move" : "move"} this to the space '${to}'?`;
    await confirm(environment, options, question);

    try {
      using progress = new ProgressReport(environment, options, printer);
      const { entries, bytes, pausedMs } = await moveData(client, request, {
        force,
        ...(drainMs !== undefined && { drainMs }),
        signal: session.signal,
        onProgress: (state) => progress.show(state),
      });
      printMoved(printer, plan, { outcome: "moved", entries, bytes, pausedMs });
    } catch (error) {
      if (session.signal.aborted) return endInterrupted(environment, options, session, plan);
      // The mover has tried to call the move off, which may have failed too.
      const isOver = await readMove(client, plan.from, { signal: session.deadline }).then(
        (move) => move === undefined,
        () => false,
      );
      const state = isOver
        ? "the move is no longer under way, so nothing is frozen"
        : unfinishedText;
      notice(environment, options, state);
      if (!isMosaikError(error, "REJECTED") || !Object.hasOwn(error.data, "busy")) throw error;
      throw new CliError("REJECTED", error.message, {
        hint: `wait longer with --drain ${Math.max(1, Math.ceil((2 * (drainMs ?? 0)) / 60_000))}m, or add --force`,
      });
    }
  });
}

/** The command with all that was given, and capitals for the part that is missing. */
function completedMove(collections: readonly string[], options: MoveFlags): string {
  const { to = "SPACE", from, lock = [], election = [], schedule = [] } = options;
  const flags = Object.entries({ from: from ? [from] : [], lock, election, schedule });
  const given = flags.flatMap(([flag, names]) => names.flatMap((name) => [`--${flag}`, name]));
  const hasSubject = [collections, lock, election, schedule].flat().length > 0;
  const words = ["--to", to, ...given].map(quoteForShell).join(" ");
  const names = quoteArguments(...(hasSubject ? collections : ["NAME"]));
  return `mosaik data move ${words} ${names}`.trimEnd();
}

/** After Ctrl-C, nobody has to wait for the data nodes: the move is called off, or finished if it is too late for that. */
async function endInterrupted(
  environment: Environment,
  options: MoveFlags,
  { node, signal }: NodeSession<ClientNode>,
  plan: MovePlan,
): Promise<void> {
  notice(
    environment,
    options,
    "interrupted; calling the move off, or finishing it if it is too late",
  );
  const { client } = node.data;
  const printer = new Printer(environment, options);
  // The signal of the command has aborted, and a second Ctrl-C ends the process.
  const wait = {
    signal: deadlineOf({ ...environment, signal: new AbortController().signal }, options),
  };
  try {
    const outcome = await cancelMove(client, plan.from, wait);
    // Without a move under way, it has either not begun or has just been finished.
    const hasMoved =
      outcome === "none"
        ? (await planMove(client, { ...plan.set, to: plan.to, from: plan.from }, wait)).from ===
          plan.to
        : outcome === "finished";
    if (hasMoved) return printMoved(printer, plan, { outcome: "moved" });
  } catch (error) {
    notice(environment, options, unfinishedText);
    throw error;
  }
  printCalledOff(printer, plan);
  signal.throwIfAborted();
}

/** Calls off the move that `--from` and `--to` choose, or the only one that is under way. */
async function callOff(environment: Environment, options: MoveFlags): Promise<void> {
  const printer = new Printer(environment, options);
  await withNode(environment, options, async (session) => {
    const { client } = session.node.data;
    const spaces = await connectToSpaces(environment, options, session, "act");
    const reported = await Promise.all(
      spaces
        .filter(({ problem }) => problem === undefined)
        .map(async ({ name }) => {
          const one = await readMove(client, name, { signal: session.deadline });
          return one ? [{ ...one, space: name }] : [];
        }),
    );
    // Both spaces of a move report it. Its id is a version of its source, which another move may have too.
    const byRoute = new Map(reported.flat().map((one) => [`${one.from} ${one.to}`, one]));
    const moves = [...byRoute.values()].filter(
      ({ from, to }) => from === (options.from ?? from) && to === (options.to ?? to),
    );
    const [chosen] = moves;
    if (chosen === undefined) {
      const { from, to } = options;
      const subject = `no move${from ? ` from '${from}'` : ""}${to ? ` to '${to}'` : ""}`;
      const parties = spaces.filter(({ name }) => (from ?? to ?? name) === name);
      checkAllAnswered(parties, `${subject} was found`);
      throw new CliError("NOT_FOUND", `${subject} is under way`, { hint: "mosaik data status" });
    }
    const routes = moves.map(({ from, to }) => `from '${from}' to '${to}'`).join(", and ");
    if (moves.length > 1) {
      const message = `${moves.length} moves are under way: ${routes}`;
      const hint = `choose one with ${options.to === undefined ? "--to" : "--from"}`;
      throw new CliError("USAGE", message, { hint });
    }
    if (options.dryRun) {
      const times = {
        startedAt: new Date(chosen.startedAt),
        progressAt: new Date(chosen.progressAt),
      };
      return printer.one({ move: { ...chosen, ...times } }, () => factLines(routeFacts(chosen)));
    }
    await confirm(environment, options, `call off the move of ${namesIn(chosen.set)} ${routes}?`);
    const outcome = await cancelMove(client, chosen.space, { signal: session.deadline });
    if (outcome === "none") {
      const message = "the move has ended meanwhile, so nothing was called off";
      throw new CliError("NOT_FOUND", message, { hint: "mosaik collections ls" });
    }
    if (outcome === "called-off") return printCalledOff(printer, chosen);
    notice(environment, options, "it was too late to call the move off, so it was finished");
    printMoved(printer, chosen, { outcome: "moved" });
  });
}

/** Reports the progress of a move: in one line on a terminal, as objects with `ndjson`, and else in lines for a log. */
class ProgressReport implements Disposable {
  readonly #line: ProgressLine;
  readonly #printer: Printer;
  #last: { readonly step: string; readonly at: number } | undefined;

  constructor(environment: Environment, options: MoveFlags, printer: Printer) {
    this.#line = new ProgressLine(environment, options);
    this.#printer = printer;
  }

  show(progress: MoveProgress): void {
    const { step } = progress;
    const at = performance.now();
    const isJson = this.#printer.format === "ndjson";
    const everyMs = isJson ? progressEveryMs.log : this.#line.everyMs;
    if (this.#last?.step === step && at - this.#last.at < everyMs) return;
    this.#last = { step, at };
    const text = progressText(progress);
    if (isJson) this.#printer.item({ progress }, () => [{ text }]);
    else this.#line.show(text);
  }

  [Symbol.dispose](): void {
    this.#line[Symbol.dispose]();
  }
}

function progressText({ step, waitingFor, copiedBytes, bytes }: MoveProgress): string {
  switch (step) {
    case "finishing-jobs":
      return `waiting for running jobs to finish: ${waitingFor} left`;
    case "finishing-locks":
      return `waiting for the holders of locks and for workers to let go: ${waitingFor} left`;
    case "copying":
      return `copying while writes wait: ${formatBytes(copiedBytes)} of ${formatBytes(bytes)}`;
    case "switching":
      return "switching to the new space";
  }
}

function routeFacts({ from, to, set }: MoveRoute): (readonly [string, string])[] {
  const parts = [
    ["data", set.collections],
    ["locks", set.locks],
    ["elections", set.elections],
    ["schedules", set.schedules],
  ] as const;
  return [
    ["from", from],
    ["to", to],
    ...parts.flatMap(([title, names]) => names.map((name, at) => [at ? "" : title, name] as const)),
  ];
}

function planLines(plan: MovePlan): Line[] {
  const { entries, bytes, pauseMs, absent, objections } = plan;
  return factLines([
    ...routeFacts(plan),
    ["size", `${formatBytes(bytes)} in ${entries} ${entries === 1 ? "entry" : "entries"}`],
    ["pause", `writes to it wait for about ${formatDuration(pauseMs)}`],
    ...absent.map(
      (name) => ["warning", `'${name}' does not exist yet; check its spelling`] as const,
    ),
    ...objections.map((objection) => ["warning", objection] as const),
  ]);
}

function textOf(lines: readonly Line[]): string {
  return lines.map((line) => line.map(({ text }) => text).join("")).join("\n");
}

function namesIn({ collections, locks, elections, schedules }: Move["set"]): string {
  return quoted([...collections, ...locks, ...elections, ...schedules]);
}

function printMoved(
  printer: Printer,
  { from, to, set }: MoveRoute,
  result: {
    readonly outcome: "moved" | "already-there";
    readonly entries?: number;
    readonly bytes?: number;
    readonly pausedMs?: number;
  },
): void {
  const pause =
    result.pausedMs === undefined ? "" : `; writes waited for ${formatDuration(result.pausedMs)}`;
  const edit = to === defaultSpace ? "remove `space` from" : `put \`space: "${to}"\` into`;
  const lines = [
    result.outcome === "moved"
      ? `moved to the space '${to}'${pause}`
      : `all of it is in the space '${to}' already`,
    `running programs follow by themselves; with your next deploy, ${edit} the code that defines ${namesIn(set)}`,
  ];
  printer.one({ from, to, set, ...result }, () => lines.map((text) => [{ text }]));
}

function printCalledOff(printer: Printer, { from, to, set }: MoveRoute): void {
  const text = `the move was called off, and everything stays in the space '${from}'`;
  printer.one({ from, to, set, outcome: "called-off" }, () => [[{ text }]]);
}
