/** The calls of the processes that publish and subscribe. */
export interface Calls {
  /** Connects to the side; answers the address at which other processes find it. */
  readonly open: { readonly ask: Place; readonly answer: string };
  /** Subscribes to this process's share of the subjects, one by one. */
  readonly subscribe: { readonly ask: Share; readonly answer: null };
  /** Begins a run, whose messages are numbered from 0 and go to that many subjects in turn. */
  readonly expect: { readonly ask: { readonly subjects: number }; readonly answer: null };
  /** Publishes for a while, as fast as the subscribers take the messages. */
  readonly load: { readonly ask: Load; readonly answer: Published };
  /** Waits until this process has its share of that many messages; answers when the last one came. */
  readonly arrived: { readonly ask: { readonly messages: number }; readonly answer: number };
  /** The processor time that the process has used, in microseconds. */
  readonly cpuUs: { readonly ask: null; readonly answer: number };
  /** The memory of the process after a garbage collection. It needs `--expose-gc`. */
  readonly memory: { readonly ask: null; readonly answer: Memory };
}

/** The sides. */
export type SideName = "ours" | "nats" | "redis";

/** What a message is: bytes, or an object that the subscriber validates. */
export type Payload = "bytes" | "objects";

/** Where a process finds the others, and what it exchanges with them. */
export interface Place {
  readonly side: SideName;
  /** Of the server, or of our publisher. Our publisher itself has none. */
  readonly address: string | undefined;
  readonly payload: Payload;
}

/** The subjects of one subscriber: those whose number, divided by `subscribers`, leaves `index`. */
export interface Share {
  readonly subjects: number;
  readonly subscribers: number;
  readonly index: number;
  /** Our subscriptions are read with `for await` instead of a handler. */
  readonly iterates?: boolean;
}

/** One run of the publisher. */
export interface Load {
  readonly ms: number;
  /** Ends the run after this many messages, which must divide evenly among the subscribers. */
  readonly countMax?: number;
  readonly subjects: number;
}

/** The messages of one run. */
export interface Published {
  readonly messages: number;
  readonly startUs: number;
}

/** The memory of a process, in bytes. */
interface Memory {
  /** The heap in use, and the buffers outside of it. */
  readonly used: number;
  readonly resident: number;
}

/** One process of a side. Messages are made from their numbers, and read back into them. */
export interface TopicSide {
  readonly address: string;
  /** Subscribes to each of the subjects, and resolves when all subscriptions are in effect. */
  subscribe(subjects: readonly string[], receiver: Receiver, iterates: boolean): Promise<void>;
  /** Publishes a message. Returns a promise if the next one must wait. */
  publish(subject: string, number: number): Promise<unknown> | undefined;
  /** Sends what waits to be sent. */
  flush(): Promise<unknown>;
}

/** What a subscriber does with its messages. */
export interface Receiver {
  /** `place` is the index of the subscription among the subjects of this subscriber. */
  received(place: number, number: number): void;
  failed(error: Error): void;
}
