import { givenName, withoutHost } from "./node-name.ts";

/** A text that all runs of one program share: its given name, or else its tags without the host. */
export function programOf(tags: Iterable<string>): string {
  const all = [...tags];
  return JSON.stringify(givenName(all) ?? all.map(withoutHost).sort());
}
