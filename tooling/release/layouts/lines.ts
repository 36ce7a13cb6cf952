// The form of the report. Each line is `key = shape`, and a key is a path such as `message mosaik/streams > <credit> > bytes`.

/** What a format, or a part of it, looks like. Each part gets a line of its own. */
export interface Shape {
  readonly text: string;
  readonly parts?: Readonly<Record<string, Shape>>;
}

/** The shapes of a report, by key. */
export type Lines = ReadonlyMap<string, string>;

/** Stands between the steps of a key. */
export const step = " > ";

/** Marks a field that may be absent. It is the only part that can be added to a released format without a gate. */
export function optional(shape: Shape): Shape {
  return { ...shape, text: `optional ${shape.text}` };
}

/** The name of one of several alternatives, such as a kind of message. */
export function choice(name: unknown): string {
  return `<${String(name)}>`;
}

/** Turns formats into lines, sorted by the names of the formats. */
export function toLines(formats: Iterable<readonly [name: string, shape: Shape]>): Lines {
  const lines = new Map<string, string>();
  const add = (key: string, { text, parts = {} }: Shape): void => {
    if ((lines.get(key) ?? text) !== text) throw new Error(`two formats have the name "${key}"`);
    lines.set(key, text);
    for (const [name, part] of Object.entries(parts)) add(key + step + name, part);
  };
  const sorted = [...formats].sort(([a], [b]) => Number(a > b) - Number(a < b));
  for (const [name, shape] of sorted) add(name, shape);
  return lines;
}

/** The text of a file with these lines, below a comment. */
export function formatLines(comment: string, lines: Lines): string {
  return `# ${comment}\n${[...lines].map(([key, text]) => `${key} = ${text}\n`).join("")}`;
}

/** Reads what {@link formatLines} has written. */
export function parseLines(text: string): Lines {
  const lines = text.split(/\r?\n/).filter((line) => line !== "" && !line.startsWith("#"));
  return new Map(
    lines.map((line) => {
      const at = line.indexOf(" = ");
      return [line.slice(0, at), line.slice(at + " = ".length)];
    }),
  );
}
