/** Things that are used together, and therefore move together. */
export interface MovableSet {
  readonly collections: string[];
  readonly locks?: string[];
  readonly elections?: string[];
  readonly schedules?: string[];
}

/** A step of a move that a mover has reached. */
export interface MoveStep {
  readonly set: MovableSet;
  readonly from: string;
  readonly to: string;
  /** Whether the move may interrupt running jobs and held locks. */
  readonly force: boolean;
  readonly step: "beginning" | "finishing-jobs" | "finishing-locks" | "copying" | "switching";
}
