/** What a space knows of its moves, in a backup or in the report of a data node. */
interface MoveHistory {
  readonly move?: { readonly from: string; readonly to: string } | null | undefined;
  /** The last move that it has finished with each other space. */
  readonly lastMoves?: readonly { readonly space: string; readonly id: number }[] | undefined;
}

type RestoredHistory = MoveHistory & { readonly name: string };
type Running = MoveHistory & { readonly space: string; readonly collections: number };

/**
 * Describes the moves of which a restore would undo or repeat only one half. The rule is that a restored space must
 * agree with every space that is not restored about the last move between them.
 *
 * @param running - A report of each space that answers.
 */
export function findSplitMoves(
  restored: readonly RestoredHistory[],
  running: readonly Running[],
): string[] {
  const splits: string[] = [];
  const isRestored = (space: string): boolean => restored.some(({ name }) => name === space);
  for (const { name, move } of restored)
    if (move) splits.push(`'${name}' was saved during a move from '${move.from}' to '${move.to}'`);
  for (const { move } of running) {
    if (move && isRestored(move.from) !== isRestored(move.to))
      splits.push(`a move from '${move.from}' to '${move.to}' is under way`);
  }
  for (const backup of restored) {
    const { name } = backup;
    const own = running.find(({ space }) => space === name);
    const others = [...running, ...(own?.lastMoves ?? [])].map(({ space }) => space);
    for (const other of new Set(others.filter((space) => !isRestored(space)))) {
      const partner = running.find(({ space }) => space === other);
      // A space that does not answer, or has lost its disks, cannot tell. The one that is to be replaced may still know.
      const isBlank = !partner || (partner.collections === 0 && !partner.lastMoves?.length);
      const last = isBlank ? lastMoveOf(own, other) : lastMoveOf(partner, name);
      if (isBlank && last === undefined) continue;
      if (last !== lastMoveOf(backup, other))
        splits.push(
          `a move between '${name}' and '${other}' lies between the backup and the present state of '${other}'`,
        );
    }
  }
  return [...new Set(splits)];
}

/** Whether a restore takes two spaces back to before a move between them, which running programs have followed. */
export function undoesMove(
  restored: readonly RestoredHistory[],
  running: readonly Running[],
): boolean {
  return restored.some((backup) => {
    const { lastMoves = [] } = running.find(({ space }) => space === backup.name) ?? {};
    return lastMoves.some(({ space, id }) => id !== lastMoveOf(backup, space));
  });
}

function lastMoveOf(history: MoveHistory | undefined, other: string): number | undefined {
  return history?.lastMoves?.find(({ space }) => space === other)?.id;
}
