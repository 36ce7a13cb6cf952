import { z } from "zod";

/** The calls of the processes in the functions benchmark. */
export interface Calls {
  /** Starts to serve the function; answers where callers find it. `server`: that of NATS. */
  readonly serve: {
    readonly ask: { readonly side: SideName; readonly name: string; readonly server: string };
    readonly answer: string;
  };
  /** Connects a caller to all handlers. */
  readonly connect: {
    readonly ask: { readonly side: SideName; readonly addresses: readonly string[] };
    readonly answer: null;
  };
  /** Calls for a while or `countMax` times, with so many calls pending at any time. */
  readonly load: {
    readonly ask: {
      readonly side: SideName;
      readonly pending: number;
      readonly ms: number;
      readonly countMax?: number;
    };
    readonly answer: Load;
  };
}

/** The calls of one run. */
export interface Load {
  readonly callsPerSecond: number;
  readonly p50us: number;
  readonly p99us: number;
  /** Processor time of the caller's process for a call, microseconds. */
  readonly cpuUs: number;
}

/** The sides: ours, ours with OpenTelemetry, and the peers. */
export type SideName = "ours" | "traced" | "metered" | "nats" | "moleculer" | "grpc" | "floor";

/** The input of a call, which has about 64 bytes as JSON. */
export const Order = z.object({ sku: z.string(), count: z.number(), customer: z.string() });

/** The input of a call. */
export type Order = z.infer<typeof Order>;

/** The answer to an order. */
export const Price = z.object({ cents: z.number() });

/** The answer to an order. */
export type Price = z.infer<typeof Price>;

/** The function that all sides serve. */
export function priceOf({ count }: Order): Price {
  return { cents: count * 3 };
}

/** The same function for the other sides, which have to validate their input themselves. */
export function checkedPriceOf(order: unknown): Price {
  return priceOf(Order.parse(order));
}

/** One way to call functions of other processes. */
export interface CallSide {
  /** Starts to serve {@link priceOf}; returns the address for callers. */
  serve(name: string, server: string): Promise<string>;
  /** Connects to all handlers; returns what calls one of them. */
  connect(addresses: readonly string[]): Promise<(order: Order) => Promise<Price>>;
}
