import {
  type Codec,
  checkDefineArguments,
  checkOptions,
  type SchemaOption,
  superjsonCodec,
  waitOptions,
} from "@mosaik/primitives";
import type { Collection, WaitOptions, WriteOptions, WriteOutcome } from "./collection.ts";
import { CollectionHandle } from "./collection-handle.ts";
import {
  type CollectionDefinition,
  type CollectionOptions,
  createDefinition,
  readBy,
  sharedOptions,
  type ValuesInit,
  valueRules,
  valuesOptions,
} from "./definition.ts";
import { RefusedChange } from "./errors.ts";
import { emptyFingerprint, type Fingerprint, Fingerprinter } from "./fingerprint.ts";
import type {
  BrowsedItem,
  ChangeOutcome,
  Content,
  EncodedChange,
  ItemEdit,
  Machine,
  SavedItem,
} from "./machine.ts";
import {
  type CollectionOperation,
  OperationEncoder,
  type ResultsOf,
  type WriteArguments,
  type WriteReturn,
  type WriteVariant,
} from "./operations.ts";
import {
  addReadable,
  isExpected,
  type Stored,
  type UpdateArgument,
  type Updates,
  Values,
} from "./values.ts";

/** The content of a cell. The value is frozen: copy it to change it. */
export interface CellView<Value> {
  /** The value; `undefined` if there is none. */
  readonly value: Value | undefined;
}

/** The write methods of a cell, for immediate use or in a batch. */
export interface CellWrites<
  Value,
  Known extends Updates<Value>,
  Mode extends WriteVariant,
  Input = Value,
> {
  set(value: Input, ...options: WriteArguments<Mode>): WriteReturn<Mode, WriteOutcome<Value>>;
  /** Replaces the value if it equals `expected`. `undefined` means no value. */
  compareAndSet(
    expected: Value | undefined,
    next: Input | undefined,
    ...options: WriteArguments<Mode>
  ): WriteReturn<Mode, WriteOutcome<Value>>;
  /** Changes the value with an update of the definition, which runs on every member. */
  update<Name extends keyof Known & string>(
    name: Name,
    argument: UpdateArgument<Known[Name]>,
    ...options: WriteArguments<Mode>
  ): WriteReturn<Mode, WriteOutcome<Value>>;
  /** Removes the value. */
  clear(...options: WriteArguments<Mode>): WriteReturn<Mode, WriteOutcome<Value>>;
}

/** A cell that can be read. */
export interface CellReader<Value>
  extends Collection<CellView<Value>, CellEvent<Value>>,
    CellView<Value> {}

/** A cell that can be read and written. */
export interface CellWriter<Value, Known extends Updates<Value> = Updates<Value>, Input = Value>
  extends CellReader<Value>,
    CellWrites<Value, Known, "now", Input> {
  /**
   * Executes several changes atomically.
   *
   * @throws as every write
   */
  batch<const Operations extends readonly CollectionOperation<unknown>[]>(
    build: (to: CellWrites<Value, Known, "batch", Input>) => Operations,
    options?: WriteOptions,
  ): Promise<ResultsOf<Operations>>;
}

/**
 * Defines a cell: one value, or none. All members use the same definition.
 *
 * @throws `RangeError` if the name does not have 1 to 128 characters, or if the version is not an integer
 * from 0 to 65,535.
 * @example
 * ```ts
 * import { defineCell } from "@mosaik/collections";
 * import { z } from "zod";
 *
 * const Motd = defineCell("motd", { durability: "memory", schema: z.string() });
 * console.log(Motd.kind); // cell
 * ```
 */
export function defineCell<
  Value,
  const Known extends Updates<Value> = Record<never, never>,
  Input = Value,
>(
  name: string,
  options: ValuesInit<Value, Known, Input>,
): CollectionDefinition<
  CellReader<Value>,
  CellWriter<Value, Known, Input>,
  CellWrites<Value, Known, "batch", Input>
> {
  checkDefineArguments("defineCell", name, options, valuesOptions);
  const { values, codecId, updateNames } = valueRules(options);
  const rules = { values, once: false };
  return createDefinition("cell", name, options, [codecId, ...updateNames], {
    machine: (latest) => new CellMachine<Value>(readBy(rules, latest)),
    reader: (access) => new CellReaderHandle(access),
    batch: (collection) => new CellOperations(new OperationEncoder(collection, rules)),
  });
}

/** Creates the operations of a cell. */
export class CellOperations<Value, Known extends Updates<Value>>
  implements CellWrites<Value, Known, "batch", unknown>
{
  readonly #to: OperationEncoder<never, Value>;

  constructor(to: OperationEncoder<never, Value>) {
    this.#to = to;
  }

  set(value: unknown): CollectionOperation<WriteOutcome<Value>> {
    return this.#to.value("set", value, () => [this.#to.encodeValue(value)]);
  }

  compareAndSet(
    expected: Value | undefined,
    next: unknown,
  ): CollectionOperation<WriteOutcome<Value>> {
    return this.#to.value("swap", next, () => [
      expected === undefined ? undefined : this.#to.expected(expected),
      this.#to.encodeOptional(next),
    ]);
  }

  update(name: string, argument: unknown): CollectionOperation<WriteOutcome<Value>> {
    return this.#to.value("update", argument, () => [name, this.#to.argument(argument)]);
  }

  clear(): CollectionOperation<WriteOutcome<Value>> {
    return this.#to.value("clear", undefined, () => []);
  }
}

/** The handle of a cell's reader. */
export class CellReaderHandle<Value>
  extends CollectionHandle<CellMachine<Value>, CellView<Value>, CellEvent<Value>>
  implements CellReader<Value>
{
  get value(): Value | undefined {
    return this.machine.value;
  }
}

/** A change of a cell, with its new and previous values; `undefined` if there is none. */
export interface CellEvent<Value> {
  readonly kind: "set" | "cleared";
  readonly value: Value | undefined;
  readonly previous: Value | undefined;
}

/** Settings of a {@link CellMachine}. */
export interface CellRules<Value> {
  readonly values: Values<Value>;
  /** True if the first value can never be replaced. */
  readonly once: boolean;
}

/** The state of a cell or a write-once value. */
export class CellMachine<Value> implements Machine<CellEvent<Stored<Value>>> {
  readonly #rules: CellRules<Value>;
  #stored: Stored<Value> | undefined;

  constructor(rules: CellRules<Value>, stored?: Stored<Value>) {
    this.#rules = rules;
    this.#stored = stored;
  }

  get size(): number {
    return this.#stored === undefined ? 0 : 1;
  }

  get fingerprint(): Fingerprint {
    const bytes = this.#stored?.bytes;
    return bytes === undefined ? emptyFingerprint : new Fingerprinter().bytes(bytes).finish();
  }

  get value(): Value | undefined {
    return this.#stored && this.#rules.values.read(this.#stored);
  }

  get content(): Content {
    return { values: this.#rules.values };
  }

  *browse(): Generator<BrowsedItem> {
    if (this.#stored !== undefined) yield { value: this.#rules.values.show(this.#stored.bytes) };
  }

  edit({ kind, value }: ItemEdit): EncodedChange {
    return kind === "put" ? ["set", value] : ["clear"];
  }

  prepare(change: EncodedChange): EncodedChange {
    const [name, expected, next] = change;
    if (name !== "swap") return change;
    return [name, this.#rules.values.expected(this.#stored, expected), next];
  }

  apply([name, ...parts]: EncodedChange, events: CellEvent<Stored<Value>>[]): ChangeOutcome {
    const { values, once } = this.#rules;
    if (once && name !== "set")
      throw new RefusedChange(`a write-once value does not support the change "${name}"`);
    const previous = this.#stored?.bytes;
    switch (name) {
      case "set": {
        const next = values.collection(parts[0]);
        return once && previous ? { applied: false, previous } : this.#put(next, events);
      }
      case "swap": {
        const next = values.storeOptional(parts[1]);
        if (!isExpected(previous, parts[0])) return { applied: false, previous };
        return { ...this.#put(next, events), applied: true };
      }
      case "update":
        return this.#put(values.update(parts, this.#stored), events);
      case "clear":
        return this.#put(undefined, events);
      default:
        throw new RefusedChange(`a cell does not support the change "${name}"`);
    }
  }

  readEvent({ kind, value, previous }: CellEvent<Stored<Value>>): CellEvent<Value> {
    const { values } = this.#rules;
    return addReadable(
      { kind },
      {
        value: () => value && values.read(value),
        previous: () => previous && values.read(previous),
      },
    );
  }

  capture(): CellMachine<Value> {
    return new CellMachine(this.#rules, this.#stored);
  }

  *save(): Generator<SavedItem> {
    if (this.#stored !== undefined) yield [this.#stored.bytes];
  }

  load([bytes]: SavedItem): void {
    this.#stored = this.#rules.values.collection(bytes);
  }

  #put(value: Stored<Value> | undefined, events: CellEvent<Stored<Value>>[]): ChangeOutcome {
    const previous = this.#stored;
    if (previous === undefined && value === undefined) return { applied: false };
    this.#stored = value;
    events.push({ kind: value === undefined ? "cleared" : "set", value, previous });
    return { applied: true, previous: previous?.bytes };
  }
}

/** The write method of a write-once value, for immediate use or in a batch. */
export interface OnceWrites<Value, Mode extends WriteVariant, Input = Value> {
  /** Sets the value permanently. Not applied if there is one, which is then returned as `previous`. */
  set(value: Input, ...options: WriteArguments<Mode>): WriteReturn<Mode, WriteOutcome<Value>>;
}

/** A write-once value that can be read. */
export interface OnceReader<Value>
  extends Collection<CellView<Value>, CellEvent<Value>>,
    CellView<Value> {
  /**
   * Waits until there is a value.
   *
   * @throws the reason of `signal` if it aborts; `CLOSED` if the collection is closed.
   */
  settled(options?: WaitOptions): Promise<Value>;
}

/** A write-once value that can be read and written. */
export interface OnceWriter<Value, Input = Value>
  extends OnceReader<Value>,
    OnceWrites<Value, "now", Input> {}

/**
 * Defines a write-once value: the first write sets it permanently. All members use the same definition.
 *
 * @throws `RangeError` if the name does not have 1 to 128 characters, or if the version is not an integer
 * from 0 to 65,535.
 * @example
 * ```ts
 * import { defineOnce } from "@mosaik/collections";
 * import { z } from "zod";
 *
 * const Genesis = defineOnce("genesis", { durability: "fsync", schema: z.string() });
 * console.log(Genesis.kind); // once
 * ```
 */
export function defineOnce<Value, Input = Value>(
  name: string,
  options: CollectionOptions & {
    readonly schema: SchemaOption<Value, Input>;
    /** Codec for the value. Default: superjson. */
    readonly codec?: Codec<Value>;
  },
): CollectionDefinition<
  OnceReader<Value>,
  OnceWriter<Value, Input>,
  OnceWrites<Value, "batch", Input>
> {
  checkDefineArguments("defineOnce", name, options, {
    schema: true,
    ...sharedOptions,
    codec: true,
  });
  const codec = options.codec ?? (superjsonCodec as Codec<Value>); // the schema checks the value
  const rules = { values: new Values(codec, options.schema), once: true };
  return createDefinition("once", name, options, [codec.id], {
    machine: (latest) => new CellMachine<Value>(readBy(rules, latest)),
    reader: (access) => new OnceReaderHandle(access),
    batch: (collection) => new OnceOperations(new OperationEncoder(collection, rules)),
  });
}

/** Creates the operations of a write-once value. */
export class OnceOperations<Value> implements OnceWrites<Value, "batch", unknown> {
  readonly #to: OperationEncoder<never, Value>;

  constructor(to: OperationEncoder<never, Value>) {
    this.#to = to;
  }

  set(value: unknown): CollectionOperation<WriteOutcome<Value>> {
    return this.#to.value("set", value, () => [this.#to.encodeValue(value)]);
  }
}

/** The handle of a write-once value's reader. */
export class OnceReaderHandle<Value>
  extends CollectionHandle<CellMachine<Value>, CellView<Value>, CellEvent<Value>>
  implements OnceReader<Value>
{
  get value(): Value | undefined {
    return this.machine.value;
  }

  async settled(options?: WaitOptions): Promise<Value> {
    checkOptions("settled()", options, waitOptions);
    while (this.value === undefined) await this.when.updated(options);
    return this.value;
  }
}
