import { type Codec, ok, superjsonCodec } from "@mosaik/primitives";
import { checkType, concatBytes, equalBytes, recogniseCopies } from "@mosaik/primitives/internal";
import type { MachineVersion } from "./machine-definition.ts";
import { describeChanges, needsNewVersion } from "./outline.ts";
import { copyPlain } from "./plain-state/copy.ts";
import { type ApplyContext, Rejection, type StateMachine } from "./state-machine.ts";

/**
 * A command about the version of a state machine. `knows` says that a member has the code of a
 * version. `switch` says that the rules of a version apply from this position on.
 */
export class VersionCommand {
  static {
    recogniseCopies(VersionCommand, "VersionCommand");
  }

  readonly kind: "knows" | "switch";
  readonly version: number;
  readonly member: string;

  constructor(kind: "knows" | "switch", version: number, member: string) {
    this.kind = kind;
    this.version = version;
    this.member = member;
  }
}

/**
 * The prefix of such a command, and of the head of a snapshot. No codec of structured values
 * produces it.
 */
const mark = Uint8Array.of(0xc1, 0x6d, 0x6f, 0x73, 0x61, 0x69, 0x6b, 0x76);

function marked(...parts: readonly unknown[]): Uint8Array {
  return concatBytes(mark, superjsonCodec.encode(parts));
}

function unmarked(bytes: Uint8Array): readonly unknown[] | undefined {
  if (bytes[0] !== mark[0] || !equalBytes(bytes.subarray(0, mark.length), mark)) return undefined;
  const decoded = superjsonCodec.decode(bytes.subarray(mark.length));
  return decoded.ok && Array.isArray(decoded.value) ? decoded.value : undefined;
}

/** The codec of a machine's commands and of {@link VersionCommand}. */
export function withVersionCommands<Command>(codec: Codec<Command>): Codec<Command> {
  return {
    id: codec.id,
    encode: (command) =>
      command instanceof VersionCommand
        ? marked(command.kind, command.version, command.member)
        : codec.encode(command),
    decode: (bytes) => {
      const parts = unmarked(bytes);
      if (parts === undefined) return codec.decode(bytes);
      const [kind, version, member] = parts;
      const command = new VersionCommand(
        kind === "switch" ? kind : "knows",
        Number(version),
        String(member),
      );
      return ok(command as Command); // {@link VersionedMachine} takes it
    },
  };
}

/** The error of a member whose release does not have the version of the group's state, or has it in another form. */
export class UnknownVersion extends Error {
  static {
    recogniseCopies(UnknownVersion, "UnknownVersion");
  }

  override readonly name: string = "UnknownVersion";
}

/**
 * A state machine that changes its version while it runs. The group's first command decides the version with which
 * it begins. Those rules apply until a `switch` is committed, so all members change at the same position.
 *
 * A snapshot names its version, its form and its fields in its first chunk, unless it is of a hand-written first version.
 */
export class VersionedMachine<Command, Result, Query, Answer>
  implements StateMachine<Command, Result, Query, Answer>
{
  static {
    recogniseCopies(VersionedMachine, "VersionedMachine");
  }

  /** False while another machine's state is shown, until `begins` is called. */
  isShown = true;
  /**
   * The versions that other members have announced, and in which term. They are not part of the state, so members
   * repeat them to each leader.
   */
  readonly known = new Map<string, { readonly version: number; readonly term: number }>();
  /**
   * The version to which the last switch failed because `migrate` threw. All members then keep the
   * old rules.
   */
  failed: number | undefined;
  readonly #versions: readonly MachineVersion[];
  #at: number;
  #hasBegun = false;
  #machine: StateMachine<Command, Result, Query, Answer>;
  #isEmpty = true;

  constructor(versions: readonly MachineVersion[]) {
    this.#versions = versions;
    this.#at = versions.length - 1;
    this.#machine = this.#create(this.#at);
  }

  /** False before the group's first command. The machine has the initial state of its latest version until then. */
  get hasBegun(): boolean {
    return this.#hasBegun;
  }

  /**
   * Begins with the initial state of a version, by default the first, unless the machine has begun already.
   *
   * @returns True if that has replaced the state.
   * @throws UnknownVersion
   */
  beginWith(version?: number): boolean {
    if (this.#hasBegun) return false;
    this.#hasBegun = true;
    return this.#reset(version);
  }

  #reset(version: number | undefined): boolean {
    const at = version === undefined ? 0 : this.#indexOf(version);
    if (at === this.#at) return false;
    this.#machine = this.#create(at);
    this.#at = at;
    return true;
  }

  /** The version whose rules apply. */
  get rules(): MachineVersion {
    return this.#versions[this.#at] as MachineVersion; // the version exists, see `#create`
  }

  /** The version that the group has switched to, if it has left its first version. */
  get switchedTo(): number | undefined {
    return this.#at === 0 ? undefined : this.rules.version;
  }

  /** The state itself, if the version whose rules apply has `initial`. */
  get plainState(): object | undefined {
    return this.rules.isPlain ? Reflect.get(this.#machine, "state") : undefined;
  }

  /** The latest version that this member knows. */
  get latest(): number {
    return this.#versions.at(-1)?.version ?? 0;
  }

  get level(): number | undefined {
    return this.#machine.level;
  }

  raiseLevel(level: number): void {
    this.#machine.raiseLevel?.(level);
  }

  apply(command: Command, context: ApplyContext): Result {
    if (!(command instanceof VersionCommand)) return this.#machine.apply(command, context);
    if (command.kind === "switch") this.#switchTo(command.version);
    else this.known.set(command.member, { version: command.version, term: context.term });
    // The machine's codec for results could not encode an answer, and the sender needs none.
    throw new Rejection("a version command has no result");
  }

  query(query: Query): Answer {
    return this.#machine.query(query);
  }

  snapshot(): Iterable<Uint8Array> {
    return this.withVersion(this.#machine.snapshot());
  }

  /** Puts the mark of the present version before the chunks of its state. */
  withVersion<Chunk>(chunks: Iterable<Chunk>): Iterable<Chunk | Uint8Array> {
    const { version, isPlain, outline } = this.rules;
    if (this.#at === 0 && !isPlain) return chunks;
    return inTurn(marked(version, isPlain, outline?.fields ?? null), chunks);
  }

  restore(chunk: Uint8Array): void {
    if (!this.#isEmpty) return this.#machine.restore(chunk);
    this.#isEmpty = false;
    this.#hasBegun = true;
    const head = unmarked(chunk);
    this.#reset(head && Number(head[0]));
    if ((head?.[1] === true) !== this.rules.isPlain) throw otherForm();
    if (head === undefined) this.#machine.restore(chunk);
    else checkFields(this.rules, head[2]);
  }

  begins(startsOver: boolean): void {
    this.isShown = true;
    this.#machine.begins?.(startsOver);
  }

  settled(): void {
    this.#machine.settled?.();
  }

  fingerprint(): Uint8Array {
    return this.#machine.fingerprint?.() ?? new Uint8Array();
  }

  /** Called after a member that is catching up has applied commands from the log. The test kit overrides it. */
  replayed(): void {}

  /** Replaces the state by what its snapshot restores. @throws errors of the machine, and then keeps the state. */
  protected reload(): void {
    const chunks = [...copied(this.#machine.snapshot())];
    const restored = this.#create(this.#at);
    for (const chunk of chunks) restored.restore(chunk);
    this.#machine = restored;
    if (this.isShown) restored.begins?.(false);
  }

  #switchTo(version: number): void {
    if (version <= this.rules.version) return; // two leaders have proposed it
    const target = this.#indexOf(version);
    this.failed = version;
    while (this.#at < target) {
      const next = this.#versions[this.#at + 1] as MachineVersion; // the target is not before it
      const { plainState } = this;
      // `migrate` gets a copy, because the old state stays in use if it throws half-way. Its task may be to replace an
      // instance of a class, which cannot be copied.
      const old = plainState
        ? copyPlain(plainState, "state", "share")
        : copied(this.#machine.snapshot());
      this.#machine = next.migrate(old) as StateMachine<Command, Result, Query, Answer>; // same codecs
      this.#at++;
    }
    this.failed = undefined;
    if (this.isShown) this.#machine.begins?.(false);
  }

  /** @throws UnknownVersion */
  #indexOf(version: number): number {
    const at = this.#versions.findIndex((each) => each.version === version);
    if (at >= 0) return at;
    const known = this.#versions.map((each) => each.version).join(", ");
    throw new UnknownVersion(
      `the group has switched to version ${version} of its state machine, and this release knows ${known}: install the new release`,
    );
  }

  #create(at: number): StateMachine<Command, Result, Query, Answer> {
    const { create } = this.#versions[at] as MachineVersion; // see `#indexOf`
    return create() as StateMachine<Command, Result, Query, Answer>; // same codecs
  }
}

/** Keeps a machine with `open`, which has one hand-written version, from reading any other. @throws UnknownVersion */
export function checkFirstChunk(machine: object, chunk: Uint8Array): void {
  if (!(machine instanceof VersionedMachine) && unmarked(chunk)) throw otherForm();
}

/**
 * A backup can reach a group whose folders and members never knew the release that wrote it. It has no commands, so
 * only the fields matter. @throws UnknownVersion
 */
function checkFields({ version, outline }: MachineVersion, saved: unknown): void {
  if (outline === undefined || !Array.isArray(saved)) return;
  const changes = describeChanges("field", saved, outline.fields);
  if (changes.length > 0)
    throw new UnknownVersion(needsNewVersion("the saved state", version, changes).message);
}

function otherForm(): UnknownVersion {
  return new UnknownVersion(
    "the state was saved by a machine of another form, and is unchanged: to change between `initial` and `create`, raise `version`, and pass `previous` and `migrate`",
  );
}

function* copied(chunks: Iterable<Uint8Array>): Generator<Uint8Array> {
  for (const chunk of chunks) yield copyChunk(chunk);
}

/** Copies a chunk of a snapshot, which its machine may reuse. @throws `TypeError` if it is not bytes. */
export function copyChunk(chunk: Uint8Array): Uint8Array {
  // The constructor would turn a string or a number into other bytes without a word.
  const isBytes = ArrayBuffer.isView(chunk) && chunk.BYTES_PER_ELEMENT === 1;
  checkType("each chunk that snapshot() returns", "a Uint8Array", chunk, isBytes);
  return new Uint8Array(chunk); // `slice` would not copy a `Buffer`
}

function* inTurn<Chunk>(head: Uint8Array, chunks: Iterable<Chunk>): Generator<Chunk | Uint8Array> {
  yield head;
  yield* chunks;
}
