import type { Command, Version } from "./history.ts";

/**
 * An operation as its application saw it. Its times count the calls and returns of all operations, so
 * that two of them are ordered even within one instant of virtual time.
 */
export interface Operation {
  readonly key: number;
  /** Absent for a strong query. */
  readonly command: Command | undefined;
  readonly calledAt: number;
  /** Absent while the outcome is unknown. */
  returnedAt?: number;
  output?: number;
  /** The version of the state that answered a query. */
  version?: number;
}

/** The instance of the group that acknowledged a command, and the index up to which its log was in force then. */
export interface Acknowledgement {
  readonly instance: string;
  readonly index: number;
}

/** The operations of all applications with their outcomes, to be checked against the members' history. */
export class Ledger {
  readonly operations = new Set<Operation>();
  /** Commands that were refused for good: no member may apply them. */
  readonly refused = new Set<number>();
  /** Commands that were acknowledged: they must be in the history at the end. */
  readonly acknowledged = new Map<number, Acknowledgement>();
  /** The application that sent a command, by the command's id. */
  readonly #clients = [0];
  #time = 0;

  /** Number of acknowledged commands, including those that were lost later. */
  count = 0;

  /** The id for the next command of an application. */
  nextId(client: number): number {
    return this.#clients.push(client) - 1;
  }

  /** Records the start of an operation. */
  begin(key: number, command?: Command): Operation {
    const operation: Operation = { key, command, calledAt: ++this.#time };
    this.operations.add(operation);
    return operation;
  }

  /** Records the answer to an operation. */
  finish(operation: Operation, answer: { output: number; version?: number }): void {
    Object.assign(operation, answer, { returnedAt: ++this.#time });
  }

  /** Records that a command was acknowledged. */
  acknowledge({ id }: Command, by: Acknowledgement): void {
    this.count++;
    this.acknowledged.set(id, by);
  }

  /**
   * Expects nothing of an instance any more after an index of its log: it was in memory, and no process is left
   * that had more.
   */
  forgetAfter(instance: string, lastIndex: number): void {
    for (const [id, by] of this.acknowledged) {
      if (by.instance === instance && by.index > lastIndex) this.acknowledged.delete(id);
    }
  }

  /** Records that an operation has not taken effect, and never will. */
  refuse(operation: Operation, id?: number): void {
    this.operations.delete(operation);
    if (id !== undefined) this.refused.add(id);
  }

  /** Expects nothing of earlier operations any more: all copies of the data were lost, legally. */
  forget(): void {
    this.acknowledged.clear();
    this.operations.clear();
  }

  /** The first violation on the path to the final version: a lost, repeated or reordered command. */
  violationIn(path: readonly Version[]): string | undefined {
    const seen = new Set<number>();
    const latest = new Map<number, number>();
    for (const { command, position } of path) {
      if (command === undefined) continue;
      const { id } = command;
      if (seen.has(id)) return `command ${id} is applied twice, again at ${position}`;
      if (this.refused.has(id)) return `command ${id} was refused, but is applied`;
      seen.add(id);
      const client = this.#clients[id] ?? 0;
      const before = latest.get(client) ?? 0;
      if (id < before) return `command ${id} is applied after ${before}, at ${position}`;
      latest.set(client, id);
    }
    for (const id of this.acknowledged.keys()) if (!seen.has(id)) return `command ${id} is lost`;
    return undefined;
  }

  /**
   * The first violation of linearizability. The final log gives every operation its place: a command
   * where it was applied, and a query right after the version that answered it. So no order has to
   * be searched for. Each answer must fit its place, and no operation may have been called after an
   * operation in a later place had returned.
   */
  orderViolationIn(root: Version, path: readonly Version[]): string | undefined {
    const all = [...this.operations];
    const commands = new Map(all.map((one) => [one.command?.id, one]));
    const queries = Map.groupBy(all, ({ version }) => version);
    const places: Operation[][] = [];
    for (const { number, command, result, registers } of [root, ...path]) {
      const applied = command && commands.get(command.id);
      if (applied?.output !== undefined && applied.output !== result) {
        return `${nameOf(applied)} returned ${applied.output}, but its result is ${result}`;
      }
      const answered = queries.get(number) ?? [];
      queries.delete(number);
      const wrong = answered.find(({ key, output }) => registers[key] !== output);
      if (wrong) return `${nameOf(wrong)} returned a value that this version does not have`;
      places.push(applied ? [applied] : [], answered);
    }
    queries.delete(undefined);
    const [astray] = [...queries.values()].flat();
    if (astray) return `${nameOf(astray)} saw a state that is not in the final history`;

    let calledLast: Operation | undefined;
    for (const place of places) {
      for (const one of place) {
        if (!calledLast || (one.returnedAt ?? Infinity) > calledLast.calledAt) continue;
        return `not linearizable: ${nameOf(calledLast)} comes before ${nameOf(one)}, which had returned when it was called`;
      }
      for (const one of place) if (one.calledAt > (calledLast?.calledAt ?? 0)) calledLast = one;
    }
    return undefined;
  }
}

function nameOf({ command, version }: Operation): string {
  return command ? `command ${command.id}` : `a query of version ${version}`;
}
