import type { ReleasedCommit } from "../released.ts";

/** Returns the source of `released.ts` with one more release at the end of its list. */
export function withRelease(source: string, release: ReleasedCommit): string {
  const list = /^export const releasedCommits\b.*?^(?=\];)/ms;
  if (!list.test(source)) throw new Error("released.ts has no list named releasedCommits");
  const fields = Object.entries(release).map(
    ([name, value]) => `    ${name}: ${JSON.stringify(value)},\n`,
  );
  return source.replace(list, (entries) => `${entries}  {\n${fields.join("")}  },\n`);
}
