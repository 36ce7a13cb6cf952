/**
 * Returns a function that shortens the ids of a list to about `max` characters, so that different ids still look
 * different. It cuts the middle, or else the start that all share, or else nothing.
 */
export function shortenerOf(ids: readonly string[], max: number): (id: string) => string {
  const distinct = [...new Set(ids)];
  const cutMiddle = (id: string): string => {
    const head = Math.floor(max / 3);
    return id.length <= max
      ? id
      : `${id.slice(0, head)}…${id.slice(head + 1 - max)}`.toWellFormed();
  };
  const long = distinct.filter((id) => id.length > max);
  const [sample = ""] = long;
  let shared = 0;
  while (shared < sample.length && long.every((id) => id[shared] === sample[shared])) shared++;
  const cutStart = (id: string): string =>
    id.length <= max ? id : cutMiddle(`…${id.slice(Math.max(0, shared - 3))}`.toWellFormed());
  const keepsApart = (cut: (id: string) => string): boolean =>
    new Set(distinct.map(cut)).size === distinct.length;
  return [cutMiddle, cutStart].find(keepsApart) ?? ((id) => id);
}
