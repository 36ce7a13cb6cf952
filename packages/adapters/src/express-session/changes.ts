import { parseJson } from "mosaik/internal/adapters";

// Sessions are stored as JSON. These functions take and return that text.

type Fields = Record<string, unknown>;

/** The names of the fields that differ between two states of a session. */
export function changedFields(before: string, after: string): string[] {
  const [one, other]: [Fields, Fields] = [parseJson(before), parseJson(after)];
  return Object.keys({ ...one, ...other }).filter(
    (name) => JSON.stringify(one[name]) !== JSON.stringify(other[name]),
  );
}

/** Copies some fields of `source` into `target`. A field that `source` lacks is removed. */
export function withFieldsOf(target: string, source: string, names: readonly string[]): string {
  const fields: Fields = parseJson(source);
  const copied = Object.fromEntries(names.map((name) => [name, fields[name]]));
  return JSON.stringify({ ...parseJson<Fields>(target), ...copied });
}

/** A session without the dates that both libraries move with every request. */
export function withoutExpiry(text: string): string {
  const { cookie, ...data } = parseJson<{ cookie?: object }>(text);
  return JSON.stringify([data, { ...cookie, expires: undefined, originalExpires: undefined }]);
}

/** The date on which the cookie of a session expires. */
export function cookieDateOf(text: string): unknown {
  return JSON.parse(text).cookie?.expires;
}

/** The generation of a session, as @fastify/session defines it. */
export function generationOf(id: string, text: string): unknown {
  return JSON.parse(text).__fastifySessionMetadata?.generation ?? id;
}
