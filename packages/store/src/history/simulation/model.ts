import { ConsumerCheck } from "./checks/consumer.ts";
import { DiskChecks, type Promised } from "./checks/disks.ts";
import { GroupCheck } from "./checks/group.ts";
import { ReplayCheck } from "./checks/replay.ts";
import type { Run } from "./checks/run.ts";
import { type Check, Truth } from "./checks/truth.ts";
import { ViewCheck } from "./checks/view.ts";
import type { Command, Event, Found, Places } from "./events.ts";
import type { MemberRole, Plan, Role } from "./plan.ts";

interface Actor {
  readonly process: number;
  readonly role: Role;
  readonly check: Check | undefined;
  /** The last command that a producer has carried out. */
  restsAfter?: Command;
  /** The position of a keeper. */
  places?: Places;
}

/** Judges the events of a story, whether its processes are simulated or real. It must get them in their true order. */
export class Model {
  readonly truth: Truth;
  readonly #disks: DiskChecks;
  readonly #groups: Readonly<Record<MemberRole["group"], GroupCheck>>;
  /** The actors of the processes that are running. */
  readonly #actors = new Map<string, Actor>();
  readonly #hashes = new Map<string, string>();
  readonly #durable = new Map<number, number>();

  constructor(plan: Plan) {
    this.truth = new Truth(plan);
    this.#disks = new DiskChecks(this.truth);
    this.#groups = {
      live: new GroupCheck(this.truth, "live"),
      durable: new GroupCheck(this.truth, "durable"),
    };
  }

  /** The processes that keep the stream on a disk. */
  get keepers(): number[] {
    return this.#disks.keepers;
  }

  get durableGroup(): GroupCheck {
    return this.#groups.durable;
  }

  take(event: Event, atMs: number): void {
    this.truth.now++;
    const fault = this.#judge(event, atMs);
    if (fault !== undefined) this.truth.violations.push(`${event.actor} ${fault}`);
  }

  /** Notes that a process has ended. All of its events must have been taken. */
  ended(process: number): void {
    for (const [name, actor] of this.#actors) {
      if (actor.process === process) this.#actors.delete(name);
    }
    for (const run of this.truth.openRuns) if (run.process === process) run.isOpen = false;
    for (const group of Object.values(this.#groups)) group.ended(process);
    this.truth.strangers.ended(process);
  }

  /** What the disks must contain from now on. */
  promised(atMs: number, expiredTo: ReadonlyMap<Run, number> = new Map()): Promised {
    const runs = [...this.truth.runs.values()];
    const confirmed = new Map(runs.map((run) => [run, run.confirmed.length]));
    return { confirmed, durable: new Map(this.#durable), expiredTo, atMs };
  }

  audited(promised: Promised, found: ReadonlyMap<number, Found>): void {
    this.truth.violations.push(...this.#disks.check(promised, found));
  }

  /** The roles that have not begun, and the producers that have not carried out a command. */
  busy(command: Command): string[] {
    const roles = this.truth.plan.processes.flatMap((process) => process.roles);
    if (this.#actors.size < roles.length) return ["not all roles have begun"];
    return this.#ask(({ role, restsAfter }) =>
      role.is === "producer" && restsAfter !== command ? [`does not finish "${command}"`] : [],
    );
  }

  /** What consumer groups must still handle, although some of their handlers hang. */
  heldBack(): string[] {
    return this.#ask(({ role, check }) => (role.is === "member" && check?.unfinished()) || []);
  }

  /** What must still happen until all readers are sure to get the next items. */
  unready(): string[] {
    return this.#ask(({ check }) => check?.unready() ?? []);
  }

  /** What must still happen after the last items were sent. */
  unfinished(): string[] {
    return this.#ask(({ role, check, places = {} }) =>
      role.is === "keeper" && !role.isOwn ? this.truth.behind(places) : (check?.unfinished() ?? []),
    );
  }

  #ask(question: (actor: Actor) => string[]): string[] {
    return [...this.#actors].flatMap(([name, actor]) =>
      question(actor).map((answer) => `${name} ${answer}`),
    );
  }

  #judge(event: Event, atMs: number): string | undefined {
    const { truth } = this;
    const { process } = event;
    if (event.kind === "started") {
      const { role } = event;
      this.#actors.set(event.actor, { process, role, check: this.#checkOf(role) });
    }
    const actor = this.#actors.get(event.actor);
    if (actor === undefined) throw new Error(`${event.actor} reported after its end`);
    switch (event.kind) {
      case "broken":
        return `failed: ${event.what}`;
      case "opened":
        return this.#open(event, actor.role);
      case "sending":
        truth.run(event.run).offered = Math.max(truth.run(event.run).offered, event.to);
        return void this.#disks.sending(truth.run(event.run), event.to, atMs);
      case "sent":
        truth.count("sent", event.to - truth.run(event.run).sent);
        return void Object.assign(truth.run(event.run), { sent: event.to, offered: event.to });
      case "confirmed":
        truth.count("confirmed");
        return void truth.run(event.run).confirmed.push(event.n);
      case "closed":
        truth.run(event.run).isOpen = false;
        return undefined;
      case "resting":
        actor.restsAfter = event.after;
        return undefined;
      case "durable":
        return void this.#durable.set(process, event.items);
      case "keeping":
        return void truth.strangers.take(event);
      case "position":
        actor.places = event.places;
        break;
    }
    if ("isIntact" in event && !event.isIntact) {
      return `got a wrong item as ${event.run}#${event.n}`;
    }
    return actor.check?.take(event);
  }

  #open({ run: id, peer, process }: Extract<Event, { kind: "opened" }>, role: Role): undefined {
    if (role.is !== "producer") throw new Error("only a producer opens a run");
    this.truth.count("producerRuns");
    this.truth.runs.set(id, {
      id,
      peer,
      process,
      confirm: role.confirm,
      openedAt: this.truth.now,
      isOpen: true,
      sent: 0,
      offered: 0,
      confirmed: [],
      stored: new Map(),
      storedTo: 0,
    });
  }

  #checkOf(role: Role): Check | undefined {
    if (role.is === "replay") return new ReplayCheck(this.truth, role);
    if (role.is === "consumer") return new ConsumerCheck(this.truth, role);
    if (role.is === "view") return new ViewCheck(this.truth, this.#hashes);
    return role.is === "member" ? this.#groups[role.group] : undefined;
  }
}
