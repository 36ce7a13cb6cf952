/** A span, as far as {@link outline} needs it. */
export interface OutlinedSpan {
  readonly id: string;
  readonly parent: string | undefined;
  readonly label: string;
}

/** One line for each span, indented below its parent. A span whose parent is missing is marked as an orphan. */
export function outline(spans: readonly OutlinedSpan[]): string[] {
  const linesOf = ({ id, label }: OutlinedSpan): string[] => [
    label,
    ...spans
      .filter(({ parent }) => parent === id)
      .flatMap(linesOf)
      .map((line) => `  ${line}`),
  ];
  const orphans = spans.filter(
    ({ parent }) => parent !== undefined && !spans.some(({ id }) => id === parent),
  );
  const roots = spans.filter(({ parent }) => parent === undefined);
  return [...roots.flatMap(linesOf), ...orphans.map(({ label }) => `orphan: ${label}`)];
}
