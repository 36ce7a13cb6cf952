import { checkType, MosaikError } from "./error.ts";
import { variableName } from "./variables.ts";

/**
 * The names of all options of a function. As a record, the list does not compile if an option is
 * missing or misspelt. A switch is marked `"boolean"` and every other option `true`.
 */
export type OptionNames<Options> = {
  readonly [Name in NamesOf<Options>]: MarkOf<NonNullable<OptionValue<Options, Name>>>;
};

// Options may be a union of several forms, so these two types look at each of them.
type NamesOf<Options> = Options extends unknown ? keyof Options : never;
type OptionValue<Options, Name> = Options extends unknown ? Options[Name & keyof Options] : never;

type MarkOf<Value> = [Value] extends [never] ? true : [Value] extends [boolean] ? "boolean" : true;

/** The names of the options of a function that takes only a `signal`, for {@link checkOptions}. */
export const waitOptions: OptionNames<{ readonly signal?: AbortSignal }> = { signal: true };

/**
 * Copies a table of option names or defaults, so that the checks accept the `hidden` options but never suggest or list
 * them. It is for the options that the published declarations leave out, which only our packages and tests set.
 */
export function hideOptions<Known extends object>(
  known: Known,
  hidden: readonly (keyof Known)[],
): Known {
  const copy = { ...known };
  for (const name of hidden) Object.defineProperty(copy, name, { enumerable: false });
  return copy;
}

/**
 * Words that people try for an option, because another function or another library uses them. The
 * first meaning that the function has is suggested.
 */
const synonyms: readonly (readonly [words: readonly string[], meanings: readonly string[]])[] = [
  [
    ["admit", "allow", "accept", "serve", "authorize"],
    ["allow", "admit"],
  ],
  [
    ["from", "offset", "since"],
    ["start", "after", "atLeast"],
  ],
  [["from", "where", "producers", "servers", "nodes"], ["peers"]],
  [["to"], ["end", "atMost"]],
  [["value", "type", "validator"], ["schema"]],
  [["deadline", "deadlinems"], ["totalTimeoutMs"]],
  [["earlier"], ["previous"]],
  [["abortsignal", "abort"], ["signal"]],
  [["logger"], ["log"]],
  [["password", "token"], ["secret"]],
  [["datadir", "directory", "folder", "path"], ["dir"]],
  [["port", "host", "address"], ["listen"]],
  [
    ["concurrency", "maxconcurrent"],
    ["concurrency", "maxConcurrent"],
  ],
];

/**
 * Refuses options that a function does not have. People run programs without a type checker, and a
 * misspelt `allow` or `secret` must not leave a service open. `undefined` stands for no options.
 *
 * @param owner - The function or the nested option as users write it, such as `serve()` or `lag`.
 * @throws `TypeError` if `options` is not an object, has an unknown name, or has a switch that is not
 * a boolean or a time that is a string. For an unknown name, the message suggests the option that
 * was probably meant, or lists all of them.
 * @example
 * ```ts
 * import { checkOptions, type OptionNames } from "@mosaik/primitives/internal";
 *
 * interface GreetOptions {
 *   readonly loud?: boolean;
 * }
 * const greetOptions: OptionNames<GreetOptions> = { loud: "boolean" };
 *
 * function greet(name: string, options?: GreetOptions): string {
 *   checkOptions("greet()", options, greetOptions); // { lound } throws: did you mean "loud"?
 *   return options?.loud ? `HELLO, ${name}!` : `Hello, ${name}.`;
 * }
 * console.log(greet("Ann", { loud: true })); // HELLO, Ann!
 * ```
 */
export function checkOptions(owner: string, options: unknown, known: object): void {
  if (options === undefined) return;
  if (typeof options !== "object" || options === null || Array.isArray(options)) {
    checkType(`the options of ${owner}`, "an object", options, false);
  }
  const given = options as Readonly<Record<string | symbol, unknown>>; // an object, as checked
  // These objects have no names to check, so every rule in them would be dropped in silence.
  if (typeof given["then"] === "function") {
    throw new TypeError(`the options of ${owner} must be an object, got a promise: await it first`);
  }
  if (given[Symbol.iterator] !== undefined) {
    throw new TypeError(`the options of ${owner} must be a plain object, got a collection`);
  }
  for (const name in given) {
    if (!Object.hasOwn(known, name)) {
      throw new TypeError(`${owner} has no option "${name}": ${advice(name, Object.keys(known))}`);
    }
    // Settings often come from the environment, where "false" is a string that counts as true.
    const value = given[name];
    if (
      value !== undefined &&
      typeof value !== "boolean" &&
      Reflect.get(known, name) === "boolean"
    ) {
      checkType(`the option "${name}" of ${owner}`, "true or false", value, false);
    }
    // Otherwise a controller in place of its signal would fail only after the call had started something.
    if (name === "signal" && value && !("addEventListener" in Object(value))) {
      checkType(`the option "signal" of ${owner}`, "an AbortSignal", value, false);
    }
    if (typeof value === "string" && name.endsWith("Ms")) {
      checkType(`the option "${name}" of ${owner}`, "a number of milliseconds", value, false);
    }
  }
}

/**
 * Checks the two arguments that every `defineX(name, options)` takes.
 *
 * @param factory - The name of the function, such as `defineMap`.
 * @throws `TypeError` if the name is not a string, or if the options are not an object or have an
 * unknown name. For `defineX({ name, … })`, the message shows the right call.
 */
export function checkDefineArguments(
  factory: string,
  name: unknown,
  options: unknown,
  known: object,
): void {
  if (typeof name === "object" && name !== null && "name" in name) {
    const others = Object.keys(name).filter((option) => option !== "name");
    const names = others.map((option) => closestName(option, Object.keys(known)) ?? option);
    const call = `${factory}(${JSON.stringify(name.name)}, { ${names.join(", ")} })`;
    throw new TypeError(`${factory}() takes the name as its first argument: write ${call}`);
  }
  checkType(`the name given to ${factory}()`, "a string", name, typeof name === "string");
  const owner = `${factory}("${name}")`;
  // A schema is easily passed in place of the options, and some schemas are functions.
  if (options === undefined || "~standard" in Object(options)) {
    const got = options === undefined ? "nothing" : "a schema";
    const names = Object.keys(known).slice(0, 2).join(", ");
    throw new TypeError(
      `the options of ${owner} must be an object such as { ${names} }, got ${got}`,
    );
  }
  checkOptions(owner, options, known);
}

/**
 * Reads a `tuning` option whose values are all positive numbers, and fills in the defaults.
 *
 * @param owner - The option as users write it, such as `tuning.connections`.
 * @throws `TypeError` for an unknown name; `RangeError` if a value is not a finite number above 0.
 */
export function readTuning<Name extends string>(
  owner: string,
  tuning: { readonly [N in NoInfer<Name>]?: number | undefined } | undefined,
  defaults: Readonly<Record<Name, number>>,
): Record<Name, number> {
  checkOptions(owner, tuning, defaults);
  const values: Record<Name, number> = { ...defaults };
  const names = Object.getOwnPropertyNames(defaults) as Name[]; // its keys, with the hidden ones
  for (const name of names) {
    const value = tuning?.[name] ?? defaults[name];
    if (!(Number.isFinite(value) && value > 0)) {
      throw new RangeError(`${name} in ${owner} must be a number above 0, got ${value}`);
    }
    values[name] = value;
  }
  return values;
}

/** Variables that people try, because the option has that name or another tool uses it. */
const variableSynonyms: Readonly<Record<string, string>> = {
  MOSAIK_AUTHORITIES: "MOSAIK_AUTHORITY",
  MOSAIK_DATA_DIR: "MOSAIK_DIR",
  MOSAIK_NETWORK_NAME: "MOSAIK_NETWORK",
  MOSAIK_NETWORK_SECRET: "MOSAIK_SECRET",
  MOSAIK_QUOTA_BYTES: "MOSAIK_QUOTA",
  MOSAIK_REPLACE_AFTER_MS: "MOSAIK_REPLACE_AFTER",
  MOSAIK_SECRET_KEY: "MOSAIK_KEY_FILE",
  MOSAIK_SECRET_PATH: "MOSAIK_SECRET_FILE",
  MOSAIK_TICKET: "MOSAIK_TICKET_FILE",
  MOSAIK_TICKETS: "MOSAIK_TICKET_FILE",
};

/**
 * Refuses a `MOSAIK_` variable that was probably meant as another, such as `MOSAIK_SEEDS` for `MOSAIK_SEED`. Unknown
 * variables are otherwise ignored, because applications and Kubernetes use the prefix too. So is a near miss beside
 * the right variable, since that one takes effect.
 *
 * @param wanted - The variables that the caller reads.
 * @param others - Further variables that are known to be correct.
 * @throws `INVALID_CONFIG`. The message contains names, and never a value.
 */
export function checkVariables(
  env: Readonly<Record<string, string | undefined>>,
  wanted: readonly string[],
  others: readonly string[] = [],
): void {
  for (const key of Object.keys(env)) {
    const name = variableName(key);
    const upper = name.toUpperCase();
    if (!upper.startsWith("MOSAIK_") || !env[key]) continue;
    if (wanted.includes(name) || others.includes(name)) continue;
    const meant = wanted.find(
      (known) => variableSynonyms[upper] === known || isNearMiss(upper, known),
    );
    if (meant === undefined || env[meant] || env[`\uFEFF${meant}`]) continue;
    const message = `${name} is set, but mosaik has no such variable: did you mean ${meant}? If it is your own variable, give it another name`;
    throw new MosaikError("INVALID_CONFIG", message);
  }
}

function isNearMiss(name: string, known: string): boolean {
  const word = name.slice("MOSAIK_".length);
  const other = known.slice("MOSAIK_".length);
  if (word === other || word === `${other}S`) return true;
  // One edit turns a short word into an unrelated word, and so does another first letter: DELAY is not RELAY.
  return other.length > 3 && word[0] === other[0] && editDistance(word, other) === 1;
}

function advice(name: string, known: readonly string[]): string {
  const meant = closestName(name, known);
  if (meant !== undefined) return `did you mean "${meant}"?`;
  return known.length === 0 ? "it takes none" : `its options are ${known.join(", ")}`;
}

/** The known name that was probably meant: a synonym, the name with its unit, or a near spelling. */
function closestName(name: string, known: readonly string[]): string | undefined {
  const word = name.toLowerCase();
  const meanings = synonyms.flatMap(([words, names]) => (words.includes(word) ? names : []));
  const synonym = meanings.find((meaning) => known.includes(meaning));
  if (synonym !== undefined) return synonym;

  let closest: string | undefined;
  let fewestEdits = Math.max(1, Math.floor(word.length / 3)) + 1;
  for (const candidate of known) {
    const other = candidate.toLowerCase();
    const edits = other === `${word}ms` ? 0 : editDistance(word, other);
    if (edits < fewestEdits) [closest, fewestEdits] = [candidate, edits];
  }
  return closest;
}

/** The optimal string alignment distance: insertions, deletions, substitutions and swaps of neighbours. */
function editDistance(a: string, b: string): number {
  let beforeLast: readonly number[] = [];
  let last: readonly number[] = Array.from({ length: b.length + 1 }, (_, column) => column);
  const at = (row: readonly number[], column: number): number => row[column] ?? Infinity;
  for (let i = 1; i <= a.length; i++) {
    const row = [i];
    for (let j = 1; j <= b.length; j++) {
      const isSwap = a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      row[j] = Math.min(
        at(last, j) + 1,
        at(row, j - 1) + 1,
        at(last, j - 1) + (a[i - 1] === b[j - 1] ? 0 : 1),
        isSwap ? at(beforeLast, j - 2) + 1 : Infinity,
      );
    }
    [beforeLast, last] = [last, row];
  }
  return at(last, b.length);
}
