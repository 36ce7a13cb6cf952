import type { CollectionStatus } from "@mosaik/collections";
import type { CollectionName, Ranges } from "./written.ts";

/** The configuration of a process. */
export interface ProcessInit {
  /** Unique in the deployment. */
  readonly name: string;
  /** `server`: a writer of both collections. `worker`: writes the volatile one and reads the durable one, for a while. */
  readonly role: "server" | "worker";
  /** Hexadecimal, like the keys. */
  readonly secret: string;
  readonly groupKey: string;
  readonly secretKey: string;
  readonly port: number;
  readonly seeds: readonly string[];
  readonly directory: string;
  /** The difference between the clock of the machine and the right time, ms. Default: 0. */
  readonly clockOffMs?: number;
}

/** The status that an operator checks. */
export type Health = Pick<
  CollectionStatus,
  "state" | "reason" | "role" | "online" | "settled" | "conflicts"
>;

/** The content of a collection: the numbers that each process wrote. */
export type Contents = readonly (readonly [writer: string, numbers: Ranges])[];

/** A message from a process. */
export type Notice =
  | { readonly kind: "health"; readonly collection: CollectionName; readonly health: Health }
  /** A write was acknowledged, at a time in ms since 1970. */
  | {
      readonly kind: "written";
      readonly collection: CollectionName;
      readonly number: number;
      readonly atMs: number;
    }
  | {
      readonly kind: "contents";
      readonly collection: CollectionName;
      readonly contents: Contents | string;
    };

/** A request to a process. */
export type Ask =
  /** Asks for the content of a collection. */
  | { readonly kind: "contents"; readonly collection: CollectionName }
  /** Sets the clock, as NTP does. */
  | { readonly kind: "set-clock"; readonly offMs: number }
  /** Continues the durable collection without the members that are gone, as an operator does. */
  | { readonly kind: "recover" };
