/** The calls to the processes of a stream with history. */
export interface ReplayCalls {
  /** Starts a node and returns its invite. */
  readonly open: { readonly ask: { readonly seeds: readonly string[] }; readonly answer: string };
  /** Retains a stream and sends items on it. */
  readonly retain: {
    readonly ask: { readonly items: number; readonly bytes: number };
    readonly answer: null;
  };
  /** Sends items on the stream without history, as soon as there is a consumer. */
  readonly send: {
    readonly ask: { readonly items: number; readonly bytes: number };
    readonly answer: null;
  };
  /** Reads live items and returns the items per second, from the first one on. */
  readonly live: { readonly ask: { readonly items: number }; readonly answer: number };
  /** Writes items to a topic of a Kafka broker. */
  readonly fillKafka: {
    readonly ask: { readonly address: string; readonly items: number; readonly bytes: number };
    readonly answer: null;
  };
  /** Reads the topic from its start and returns the items per second, from the first one on. */
  readonly replayKafka: {
    readonly ask: { readonly address: string; readonly items: number };
    readonly answer: number;
  };
  /** Reads the last retained items and returns the items per second, from the call on. */
  readonly replay: { readonly ask: { readonly items: number }; readonly answer: number };
}
