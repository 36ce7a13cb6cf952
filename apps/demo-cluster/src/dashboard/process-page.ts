import {
  cell,
  clockOf,
  type DashboardPage,
  type Line,
  verdictLine,
  wrapLine,
} from "@mosaik/cli/internal";
import type { NetworkHealth } from "mosaik/operations";
import { formatTally } from "../app/tally.ts";
import type { Cluster } from "../cluster/cluster.ts";
import type { Member } from "../cluster/supervisor.ts";
import type { InspectorPage } from "./inspector-page.ts";

/** What the page works with. */
export interface ProcessPageInit {
  readonly cluster: Cluster;
  readonly inspector: InspectorPage;
  /** The command that shows this network in another terminal. */
  readonly topCommand: string;
  readonly events: EventLog;
}

/** The latest output of the processes, and what the user did to them. */
export class EventLog {
  readonly lines: Line[] = [];

  add(text: string): void {
    this.lines.push([{ text: `${clockOf(Date.now())}  `, style: "dim" }, { text }]);
    if (this.lines.length > 200) this.lines.shift();
  }
}

/** The demo's tab in the dashboard of `mosaik top`. It lists the processes, and its keys kill, pause and cut them off. */
export class ProcessPage implements DashboardPage {
  readonly name = "processes";
  readonly keys = "k kill  r restart  p pause  x cut off  a add  i inspector  ↑↓  tab  q quit";
  readonly #init: ProcessPageInit;
  /** The selection never moves by itself, because the next key may kill the selected process. */
  #selected = "seed";

  constructor(init: ProcessPageInit) {
    this.#init = init;
  }

  lines(health: NetworkHealth, height: number, columns: number): Line[] {
    const wrapped = (lines: readonly Line[]): Line[] =>
      lines.flatMap((line) => wrapLine(line, columns));
    const { cluster, inspector, topCommand, events } = this.#init;
    const ledger =
      cluster.summary === undefined ? "no summary yet" : formatTally(cluster.summary.tally);
    const [problem] = health.problems;
    const head = wrapped([
      verdictLine(health, Date.now()),
      ...(problem === undefined
        ? [[]]
        : [[{ text: `▌ ${problem.title}` }], [{ text: `  → ${problem.remedy}` }]]),
      [{ text: "inspector: ", style: "dim" }, { text: inspector.link }],
      [{ text: "in another terminal: ", style: "dim" }, { text: topCommand }],
      [{ text: "ledger: ", style: "dim" }, { text: ledger }],
      [{ text: `  ${cell("PROCESS", 14)}  ${cell("PID", 7, "right")}  STATE`, style: "bold" }],
    ]);
    const members = this.#members;
    const room = Math.max(1, height - head.length - 1); // the newest event always has a line
    const first = Math.max(0, this.#position - room + 1);
    const table = members.slice(first, first + room).map((member) => this.#row(member, health));
    const left = room + 1 - table.length;
    return [...head, ...table, ...wrapped(events.lines.slice(-left)).slice(-left)];
  }

  press(key: string): boolean {
    const { cluster, inspector } = this.#init;
    const member = cluster.supervisor.members.get(this.#selected);
    if (member === undefined) return false;
    if (key === "\u001b[A") this.#move(-1);
    else if (key === "\u001b[B") this.#move(1);
    else if (key === "i") inspector.open();
    else if (key === "a") this.#run(() => this.#add(member));
    else if (key === "r") this.#run(() => this.#restart(member));
    else if (key === "k" || key === "p" || key === "x") this.#run(() => this.#harm(member, key));
    else return false;
    return true;
  }

  get #members(): Member[] {
    return [...this.#init.cluster.supervisor.members.values()];
  }

  get #position(): number {
    return this.#members.findIndex(({ name }) => name === this.#selected);
  }

  #move(by: number): void {
    this.#selected = this.#members[this.#position + by]?.name ?? this.#selected;
  }

  #row({ name, pid, state, paused, partitioned }: Member, { groups }: NetworkHealth): Line {
    const isSelected = name === this.#selected;
    const text = `${isSelected ? "▸" : " "} ${cell(name, 14)}  ${cell(String(pid), 7, "right")}`;
    const marks = [
      state.kind === "ended" ? `ended (${state.how})` : state.kind,
      ...(paused ? ["paused"] : []),
      ...(partitioned ? ["cut off"] : []),
    ];
    const led = groups.filter(({ leader }) => state.kind === "up" && leader === state.peer);
    const isFine = state.kind === "up" && !paused && !partitioned;
    return [
      isSelected ? { text, style: "selected" } : { text },
      { text: `  ${marks.join(", ")}`, style: isFine ? "green" : "yellow" },
      ...led.map((group) => ({ text: `  leads ${group.name}`, style: "dim" }) as const),
    ];
  }

  /** Runs an action and logs what it did, or why it failed. */
  #run(action: () => Promise<string>): void {
    const { events } = this.#init;
    action().then(
      (text) => events.add(text),
      (error: unknown) => events.add(`that failed: ${error}`),
    );
  }

  async #add({ role }: Member): Promise<string> {
    const added = await this.#init.cluster.supervisor.start(role === "seed" ? "sensor" : role);
    return `you started ${added.name}`;
  }

  async #restart({ role, name }: Member): Promise<string> {
    await this.#init.cluster.supervisor.kill(name);
    await this.#init.cluster.supervisor.start(role, name);
    return `you restarted ${name}`;
  }

  async #harm({ name, state, paused, partitioned }: Member, key: "k" | "p" | "x"): Promise<string> {
    const { supervisor } = this.#init.cluster;
    if (state.kind === "ended") return `${name} is not running: press r to restart it`;
    if (key === "k") {
      await supervisor.kill(name);
      return `you killed ${name}`;
    }
    if (key === "p") {
      if (paused) supervisor.resume(name);
      else supervisor.pause(name);
      return `you ${paused ? "resumed" : "paused"} ${name}`;
    }
    if (partitioned) supervisor.heal(name);
    else supervisor.partition(name);
    return `you ${partitioned ? "reconnected" : "cut off"} ${name}`;
  }
}
