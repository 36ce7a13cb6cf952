import { discovery } from "@mosaik/discovery";
import { decodeUtf8, encodeUtf8 } from "@mosaik/primitives/internal";
import type { DiagnosticsClient } from "@mosaik/transport";
import { diagnostics } from "@mosaik/transport";
import type { SimulatedNetwork, SimulatedNode } from "../../discovery/test/simulated-network.ts";
import { verifyEveryMs, verifyFirstMs } from "../src/config.ts";
import {
  defineCustomMachine,
  type Group,
  type GroupTuning,
  groups,
  lanTimings,
  Rejection,
} from "../src/index.ts";
import type { StateMachine } from "../src/internal.ts";
import {
  type DiskCall,
  type DiskCallResult,
  MemoryDisk,
  memoryStorage,
} from "../src/storage/memory/index.ts";
import { logInto, testKey } from "./cluster.ts";
import { type ModelOptions, openModel } from "./model-machine.ts";

const services = () => ({
  discovery: discovery(),
  groups: groups(),
  diagnostics: diagnostics(),
});

/** The time until each verification of these members, in milliseconds. A whole day would take too long. */
export const dayMs = 20_000;

/** A handle to a group whose state is a list of notes. */
export type NotesGroup = Group<NotesMember["machine"]>;

/** Options of a {@link NotesMember}. */
export interface NotesOptions extends Pick<ModelOptions, "bytesPerChange"> {
  readonly founders?: number;
  readonly tuning?: GroupTuning;
  /** True to keep the state in memory. */
  readonly isInMemory?: boolean;
}

/** A machine with a disk, on which a member keeps a list of notes in a persistent machine. */
export class NotesMember {
  disk: MemoryDisk;
  /** Decides the result of each call to the disk. */
  onCall: (call: DiskCall) => DiskCallResult | Promise<DiskCallResult> = () => "done";
  /** The error with which the next read of the machine's files fails. */
  nextFault: Error | undefined;
  /** The note that ends its process when its persistent machine applies it. */
  fatalNote: string | undefined;
  isKilled = false;
  /** What its machines were asked to do since its last start. */
  calls = { apply: 0, snapshot: 0, restore: 0 };
  readonly lines: string[] = [];
  options: NotesOptions;
  readonly network: SimulatedNetwork;
  readonly #secretKey: Uint8Array;
  /** Its node, which may be killed before it has joined the group. */
  #process: SimulatedNode<ReturnType<typeof services>> | undefined;
  #running: { node: SimulatedNode<ReturnType<typeof services>>; group: NotesGroup } | undefined;

  constructor(network: SimulatedNetwork, number: number, options: NotesOptions = {}) {
    this.network = network;
    this.#secretKey = new Uint8Array(32).fill(number);
    this.options = options;
    this.disk = new MemoryDisk({ onCall: (call) => this.onCall(call) });
  }

  /** The handle from its last start. */
  get group(): NotesGroup {
    if (this.#running === undefined) throw new Error("the member was never started");
    return this.#running.group;
  }

  async start(seededWith: "all" | "none" = "all"): Promise<NotesGroup> {
    const init = { secretKey: this.#secretKey, seededWith, log: logInto(this.lines) };
    const node = await this.network.start(services(), init);
    this.#process = node;
    this.isKilled = false;
    const after = node.clock.after.bind(node.clock);
    node.clock.after = (ms, run) =>
      after(ms === verifyEveryMs || ms === verifyFirstMs ? dayMs : ms, run);
    this.calls = { apply: 0, snapshot: 0, restore: 0 };
    const { founders = 1, tuning = {} } = this.options;
    try {
      const group = await node.groups.join(this.machine, {
        key: testKey(),
        storage: memoryStorage({ disk: this.disk, tuning: { segmentBytesMax: 1_024 } }),
        timings: lanTimings,
        founders,
        tuning,
      });
      this.#running = { node, group };
      return group;
    } catch (error) {
      await node.close();
      throw error;
    }
  }

  async stop(): Promise<void> {
    await this.#running?.node.close();
  }

  /** Ends its process. What it has written stays, synced or not. */
  kill(): void {
    if (this.#process !== undefined) this.network.kill(this.#process);
    this.disk.kill();
    this.isKilled = true;
  }

  inspect(): Promise<DiagnosticsClient> {
    const { node } = this.#running ?? {};
    if (node === undefined) throw new Error("the member was never started");
    return node.diagnostics.inspect(node.peer);
  }

  async notes(consistency: "weak" | "strong" = "strong"): Promise<string[]> {
    return (await this.group.query("all", undefined, { consistency })).value;
  }

  /** The names of its files that begin with a prefix. */
  files(prefix: string): string[] {
    const names = this.disk.files(this.group.id).map(({ name }) => name);
    return names.filter((name) => name.startsWith(prefix));
  }

  /** True if it has set its data aside as damaged. */
  get wasRepaired(): boolean {
    return this.lines.includes("the log of a group is damaged");
  }

  get machine() {
    const { isInMemory, bytesPerChange = 1 } = this.options;
    const readFault = (): Error | undefined => {
      const fault = this.nextFault;
      this.nextFault = undefined;
      return fault;
    };
    return defineCustomMachine("notes", {
      create: notesInMemory,
      apply: { add: (notes, note: string, context) => notes.apply(note, context) },
      query: { all: (notes) => notes.query("all") },
      ...(!isInMemory && {
        open: async (files) => {
          const options = { bytesPerChange, readFault };
          const model = await openModel(files, notesInMemory(), options);
          for (const method of ["apply", "snapshot", "restore"] as const) {
            const original: (...given: never[]) => unknown = model[method].bind(model);
            const counted = (...given: never[]): unknown => {
              this.calls[method]++;
              if (method === "apply" && given[0] === this.fatalNote) this.kill();
              try {
                return original(...given);
              } catch (error) {
                // A careless machine, which takes every error for a reason to refuse the command.
                throw method === "apply" ? new Rejection(String(error)) : error;
              }
            };
            Object.assign(model, { [method]: counted });
          }
          return model;
        },
      }),
    });
  }
}

function notesInMemory(): StateMachine<string, number, "all", string[]> {
  const notes: string[] = [];
  return {
    apply: (note) => notes.push(note),
    query: () => [...notes],
    snapshot: () => notes.map(encodeUtf8),
    restore: (chunk) => void notes.push(decodeUtf8(chunk)),
  };
}

/** Starts a group of members, and waits until all of them are settled. */
export async function startNotes(
  network: SimulatedNetwork,
  count: number,
  options: NotesOptions = {},
): Promise<NotesMember[]> {
  const members = Array.from(
    { length: count },
    (_, at) => new NotesMember(network, at + 1, { founders: count, ...options }),
  );
  for (const member of members) await member.start();
  await whenSettled(network, members);
  return members;
}

export function whenSettled(
  network: SimulatedNetwork,
  members: readonly NotesMember[],
): Promise<void> {
  return network.until(() => members.every(({ group }) => group.status.value.settled), 60_000);
}

/** The notes "0", "1" and so on. */
export function numbered(count: number): string[] {
  return Array.from({ length: count }, (_, at) => String(at));
}

/** Executes commands, one after the other. */
export async function write({ group }: NotesMember, notes: readonly string[]): Promise<void> {
  for (const note of notes) await group.execute("add", note);
}
