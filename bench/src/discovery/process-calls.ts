/** The calls of a process with one node, whose only service is discovery. */
export interface Calls {
  /** Answers with the id of the process when its code is loaded and has run. */
  readonly ready: { readonly ask: null; readonly answer: number };
  /** Starts the node. Answers where others find it. */
  readonly open: {
    readonly ask: { readonly seeds: readonly string[]; readonly catalog: "full" | "partial" };
    readonly answer: string;
  };
  /** Answers when the node knows exactly so many others, with the time. */
  readonly knows: { readonly ask: number; readonly answer: number };
  /** Answers when the node knows another one with a tag, with the time. */
  readonly sees: { readonly ask: string; readonly answer: number };
  /** Adds a tag to the node. */
  readonly tag: { readonly ask: string; readonly answer: null };
}
