import { join } from "node:path";
import { createGroupKey, defineMachine, type Node, Rejection } from "mosaik";
import { z } from "zod";
import type { Context } from "../context.ts";
import { context as groups } from "./groups.ts";

// The machine, as the guide defines it.
const Seats = defineMachine("seats", {
  initial: () => ({ bookings: new Map<string, { guest: string; at: Date; isPaid: boolean }>() }),
  commands: {
    book: z.object({ seat: z.string(), guest: z.string(), at: z.date() }),
    pay: z.object({ seat: z.string(), guest: z.string() }),
    expire: z.date(),
  },
  apply: {
    book({ bookings }, { seat, guest, at }) {
      if (bookings.has(seat)) throw new Rejection(`${seat} is taken`);
      bookings.set(seat, { guest, at, isPaid: false });
      return bookings.size;
    },
    pay({ bookings }, { seat, guest }) {
      const booking = bookings.get(seat);
      if (booking?.guest !== guest || booking.isPaid) throw new Rejection("nothing to pay");
      booking.isPaid = true;
    },
    expire({ bookings }, before) {
      for (const [seat, { at, isPaid }] of bookings) {
        if (!isPaid && at < before) bookings.delete(seat);
      }
    },
  },
  query: {
    guest: ({ bookings }, seat: string) => bookings.get(seat)?.guest,
    taken: ({ bookings }) => [...bookings.keys()],
  },
});

function optionsOf(node: Node) {
  return { key: createGroupKey(), founders: [node.peer], storage: "memory" as const };
}

export const context = {
  ...groups,
  Seats: () => Seats,
  folder: () => join(import.meta.dirname, "../../generated/run/seats"), // emptied before each run
  nextKey: () => createGroupKey(),
  options: optionsOf,
  seats: async (node) => {
    const seats = await node.groups.join(Seats, optionsOf(node));
    await seats.execute("book", { seat: "1A", guest: "Ann", at: new Date() });
    return seats;
  },
  signal: () => AbortSignal.timeout(100),
} satisfies Context;
