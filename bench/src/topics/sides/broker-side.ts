import type { Receiver } from "../calls.ts";
import { confirmEvery, Window } from "../window.ts";

/** The subject on which subscribers confirm their messages. */
export const confirmations = "confirmations";

/** The window of a publisher: about 4 MiB, which is half of what Redis lets a subscriber fall behind for long. */
export function brokerWindow(): Window {
  return new Window(32_768, 512);
}

/** Passes messages on to a receiver, and calls `confirm` whenever a confirmation is due. */
export function confirming(receiver: Receiver, confirm: () => void): Receiver["received"] {
  let count = 0;
  return (place, number) => {
    receiver.received(place, number);
    if (++count % confirmEvery === 0) confirm();
  };
}
