/** What is known about one run of a producer. */
export interface Run {
  readonly id: string;
  readonly peer: string;
  readonly process: number;
  /** The number of keepers that confirm its items. */
  readonly confirm: number;
  /** The number of the event with which it began. */
  readonly openedAt: number;
  isOpen: boolean;
  /** At least `sent` and at most `offered` items were sent. They differ if the producer died during a burst. */
  sent: number;
  offered: number;
  /** The confirmed items, in the order of their confirmation. */
  readonly confirmed: number[];
  /** The items that were found on the disk of a keeper, each with the processes of those keepers. */
  readonly stored: Map<number, Set<number>>;
  /** The sequence after the last of them. */
  storedTo: number;
}
