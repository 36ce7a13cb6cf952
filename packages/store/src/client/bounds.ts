/**
 * How definitions and `configure` reach the bounds of a collection. `engine/bounds.ts` has the rules.
 *
 * @module
 */
import { isMosaikError } from "@mosaik/primitives";
import {
  abortable,
  checkInteger,
  checkOptions,
  checkType,
  quoteArguments,
  waitOptions,
} from "@mosaik/primitives/internal";
import {
  configureBoundsSignature,
  getBounds,
  raiseBoundsSignature,
} from "../engine/bound-operations.ts";
import {
  type BoundName,
  type Bounds,
  boundOf,
  boundRulesOf,
  entriesOf,
  raisedBounds,
  type StoredBounds,
  whenFullValues,
} from "../engine/bounds.ts";
import { type CollectionRef, call } from "../engine/operation.ts";
import { remoteWrite } from "../engine/signature.ts";
import type { KeyspaceClient, WaitOptions } from "./client.ts";

const raiseBounds = remoteWrite(raiseBoundsSignature);
const configureBounds = remoteWrite(configureBoundsSignature);

/** How many definitions and warnings a client remembers. Beyond that it forgets all, and compares or warns again. */
const rememberedMax = 10_000;

/** What a client knows about its definitions. */
interface Memory {
  /** The definitions that it has compared with their collections, and the warnings that it has logged. */
  readonly done: Set<string>;
  /** The comparisons that are under way. */
  readonly pending: Map<string, Promise<void>>;
}

const memories = new WeakMap<KeyspaceClient, Memory>();

/**
 * Checks the bounds among the options of a definition, and returns them as a part of its collection.
 *
 * @param owner - names the call in error messages, such as `defineMap("prices")`.
 * @throws `TypeError` or `RangeError`.
 */
export function boundsIn(
  owner: string,
  kind: string,
  options: object,
): Pick<CollectionRef, "bounds"> {
  const rules = boundRulesOf(kind);
  const bounds: { [Name in BoundName]?: number } = {};
  for (const [name, { min, max, mayBeInfinite }] of rules) {
    const [option = name, field] = name.split(".");
    let value: unknown = Reflect.get(options, option);
    if (field !== undefined && value !== undefined) {
      const fields = rules.map(([other]) => other.split(".")).filter(([one]) => one === option);
      const known = Object.fromEntries(fields.map(([, one]) => [one, true]));
      const isObject = typeof value === "object" && value !== null;
      checkType(`${option} of ${owner}`, `an object such as { ${field}: 1_000 }`, value, isObject);
      checkOptions(`${option} of ${owner}`, value as object, known);
      value = Reflect.get(value as object, field);
    }
    if (value === undefined) continue;
    if (name === "limit.whenFull") {
      const isPolicy = value === "refuse" || value === "evict";
      checkType(`${name} of ${owner}`, '"refuse" or "evict"', value, isPolicy);
      bounds[name] = value === "evict" ? whenFullValues.evict : whenFullValues.refuse;
      continue;
    }
    const number = value as number; // the next line checks that
    if (number !== Number.POSITIVE_INFINITY || !mayBeInfinite)
      checkInteger(`${name} of ${owner}`, number, min, max);
    bounds[name] = number;
  }
  const forgetful = entriesOf(bounds).find(([name, value]) => keepsNoJobs(kind, name, value));
  if (forgetful !== undefined && bounds.duplicateWindowMs === undefined) {
    throw new TypeError(
      `${owner} sets ${forgetful[0]} to 0, but an id stays taken without its job. If a job must only not be ` +
        "queued twice at a time, add it with { unique } instead of { id }. In any case, state duplicateWindowMs " +
        "too: 0 frees an id with its job, and 3600000 keeps add() safe to repeat for an hour",
    );
  }
  return entriesOf(bounds).length === 0 ? {} : { bounds };
}

/** Whoever sets such a bound may expect an id to be free once its job has ended, and would lose the next job with that id. */
function keepsNoJobs(kind: string, name: BoundName, value: number): boolean {
  return kind === "queue" && name.startsWith("retain") && value === 0;
}

/** The method `configure` of every handle. */
export async function configure(
  client: KeyspaceClient,
  collection: CollectionRef,
  settings: object,
  options: WaitOptions | undefined,
): Promise<void> {
  const { kind } = collection;
  const names = boundRulesOf(kind).map(([name]) => name.replace(/\..*/, ""));
  const isObject = typeof settings === "object" && settings !== null;
  checkType("the first argument of configure()", "an object with settings", settings, isObject);
  checkOptions("configure()", settings, Object.fromEntries(names.map((name) => [name, true])));
  checkOptions("configure()", options, waitOptions);
  const { bounds } = boundsIn("configure()", kind, settings);
  if (bounds === undefined) {
    throw new TypeError(
      "configure() was given no setting, so nothing was changed; to remove a bound, set it to Infinity",
    );
  }
  await client.run(call(collection, configureBounds, bounds), options);
}

/**
 * Does {@link followDefinition} for definitions that are used without `node.open`, once for each. It returns no promise
 * if there is nothing to do.
 */
export function followDefinitions(
  client: KeyspaceClient,
  collections: readonly CollectionRef[],
  options?: WaitOptions,
): Promise<unknown> | undefined {
  const following: Promise<void>[] = [];
  for (const collection of collections) {
    if (collection.bounds === undefined) continue;
    const { done, pending } = memoryOf(client);
    const identity = identityOf(collection);
    if (done.has(identity)) continue;
    const comparing =
      pending.get(identity) ?? compare(client, collection).finally(() => pending.delete(identity));
    pending.set(identity, comparing);
    following.push(comparing);
  }
  if (following.length === 0) return undefined;
  const all = Promise.all(following);
  return options?.signal === undefined ? all : abortable(all, options.signal);
}

async function compare(client: KeyspaceClient, collection: CollectionRef): Promise<void> {
  try {
    const stored = await client.run(call(collection, getBounds, null));
    if (stored !== undefined) await followDefinition(client, collection, stored, undefined);
  } catch (error) {
    // A missing grant also stops the write that comes next, which names the grant that it needs. An unknown outcome
    // would be taken for the outcome of that write, so it is left to the next use of the definition.
    if (!isMosaikError(error, "NOT_ALLOWED") && !isMosaikError(error, "UNKNOWN_OUTCOME"))
      throw error;
  }
}

/** Raises the bounds for which a definition keeps more, and warns about those that still differ from the definition. */
export async function followDefinition(
  client: KeyspaceClient,
  collection: CollectionRef,
  found: StoredBounds,
  options: WaitOptions | undefined,
): Promise<void> {
  const { name, kind, bounds: stated = {} } = collection;
  const { log } = client.context;
  let stored = found;
  let raised = raisedBounds(kind, stored, stated);
  let refusal: string | undefined;
  if (entriesOf(raised).length > 0) {
    try {
      const before = await client.run(call(collection, raiseBounds, raised), {
        ...options,
        isInternal: true,
      });
      if (before === undefined) return; // it has just been dropped
      // Another node may have changed the bounds since they were read.
      stored = before;
      raised = raisedBounds(kind, stored, stated);
    } catch (error) {
      if (!isMosaikError(error, "NOT_ALLOWED")) throw error;
      refusal = `this node may not raise it (${error.message})`;
    }
  }
  for (const [setting, value] of entriesOf({ ...omittedBounds(kind, stored), ...stated })) {
    const storedValue = boundOf(kind, stored.bounds, setting);
    if (value === storedValue) continue;
    const [has, wanted] = [formatBound(setting, storedValue), formatBound(setting, value)];
    const facts = { collection: name, setting, stored: has, defined: wanted };
    if (setting in raised && refusal === undefined) {
      log.warn(`a definition has raised ${setting} of "${name}" from ${has} to ${wanted}`, facts);
      continue;
    }
    const reason = (setting in raised && refusal) || reasonToStay(stored, setting, value);
    const difference =
      setting in stated
        ? `has ${setting} ${wanted}, but the stored value ${has} stays in force, because ${reason}`
        : `omits ${setting}, but the stored value ${has} stays in force and deletes data`;
    const changes: [BoundName, string][] = [[setting, wanted]];
    if (keepsNoJobs(kind, setting, value))
      changes.push(["duplicateWindowMs", String(stated.duplicateWindowMs)]);
    const message =
      `the definition of "${name}" ${difference}. To follow the definition, call ${configureCall(changes)} on the handle, or run ` +
      `\`mosaik collections configure ${quoteArguments(name, ...changes.map((change) => change.join("=")))}\``;
    if (remember(client, message)) log.warn(message, facts);
  }
  if (collection.bounds !== undefined) remember(client, identityOf(collection));
}

/** The defaults of the bounds by which another definition has made a collection delete more than it would by default. */
function omittedBounds(kind: string, { bounds, configured }: StoredBounds): Bounds {
  const evicts = bounds["limit.whenFull"] === whenFullValues.evict;
  const deletes = (name: BoundName): boolean =>
    name.startsWith("limit.") ? evicts && name !== "limit.whenFull" : name !== "duplicateWindowMs";
  return Object.fromEntries(
    boundRulesOf(kind)
      .filter(([name]) => deletes(name) && !configured.includes(name))
      .filter(([name, { byDefault }]) => boundOf(kind, bounds, name) < byDefault)
      .map(([name, { byDefault }]) => [name, byDefault]),
  );
}

/** The value of a bound, as `mosaik collections configure` takes it. */
export function formatBound(name: BoundName, value: number): string {
  if (name !== "limit.whenFull") return String(value);
  return value === whenFullValues.evict ? "evict" : "refuse";
}

function reasonToStay({ configured }: StoredBounds, name: BoundName, value: number): string {
  if (configured.includes(name)) return "it was set with configure()";
  return value === Number.POSITIVE_INFINITY
    ? "a definition cannot remove a bound"
    : "a definition cannot make an existing collection keep less";
}

function configureCall(changes: readonly [BoundName, string][]): string {
  const settings = changes.map(([name, value]) => {
    const literal = name === "limit.whenFull" ? `"${value}"` : value;
    const [option, field] = name.split(".");
    return field === undefined ? `${option}: ${literal}` : `${option}: { ${field}: ${literal} }`;
  });
  return `configure({ ${settings.join(", ")} })`;
}

function identityOf({ name, bounds }: CollectionRef): string {
  return name + JSON.stringify(bounds);
}

/** Returns false if the client remembers the text already. */
function remember(client: KeyspaceClient, text: string): boolean {
  const { done } = memoryOf(client);
  if (done.has(text)) return false;
  if (done.size >= rememberedMax) done.clear();
  done.add(text);
  return true;
}

function memoryOf(client: KeyspaceClient): Memory {
  const memory = memories.get(client) ?? { done: new Set(), pending: new Map() };
  memories.set(client, memory);
  return memory;
}
