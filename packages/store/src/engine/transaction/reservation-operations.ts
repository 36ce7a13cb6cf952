import { layout } from "@mosaik/primitives/internal";
import { collectionNameMax, reservationLimits } from "../../config.ts";
import { defineWrite, keyLayout, type WriteOperation } from "../operation.ts";
import { need } from "../rights.ts";
import { afterAllKeys, type Key } from "../table.ts";

/** A request for a reservation. The client chooses the id, and a `null` end is no limit. */
interface ReservationRequest {
  readonly id: number;
  readonly collections: readonly {
    readonly name: string;
    readonly spans: readonly (readonly [start: Key, end: Key | null])[];
  }[];
}

/** Asks for a reservation, or repeats the request. It delays other writers, so only a writer may make it. */
export const reserveKeys: WriteOperation<ReservationRequest, "waiting" | "held"> = defineWrite({
  name: "transaction.reserve",
  needs: ({ collections }) => collections.map(({ name }) => need({ name, kind: "map" }, "write")),
  input: layout.struct({
    id: layout.uint(),
    collections: layout.checked(
      layout.list(
        layout.struct({
          name: layout.text(collectionNameMax),
          spans: layout.list(layout.tuple(keyLayout, layout.nullable(keyLayout))),
        }),
        reservationLimits.collections,
      ),
      // An empty list would need no grant.
      ({ length }) => length > 0,
    ),
  }),
  output: layout.oneOf(["waiting", "held"]),
  run: (_table, { id, collections }, { reservations, peer }) => {
    const keys = collections.map(({ name, spans }) => ({
      name,
      spans: spans.map(([start, end]) => ({ start, end: end ?? afterAllKeys })),
    }));
    return reservations.request(peer, id, keys);
  },
});

/** Ends a reservation of the client. As the first call of a commit, it takes effect even if the commit is refused. */
export const endReservation: WriteOperation<number, void> = defineWrite({
  name: "transaction.unreserve",
  needs: () => [],
  input: layout.uint(),
  output: layout.nothing,
  run: (_table, id, { reservations, peer }) => reservations.end(peer, id),
});
