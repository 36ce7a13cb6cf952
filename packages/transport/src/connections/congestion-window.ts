import { congestionLimits } from "../config.ts";

const { windowBytes } = congestionLimits;

/** The round trip of a mark. It is 0 until the receipt has come. */
export interface MarkTiming {
  roundTripMs: number;
}

/** A mark that the peer has not answered yet. */
interface PendingMark {
  /** The bytes that were sent between the previous mark and this mark. */
  readonly bytes: number;
  readonly sentAt: number;
  /** The bytes in flight when it was sent, all of which arrive within its round trip. */
  readonly inFlightBytes: number;
  /** True if it was sent into an empty link, so that its round trip replaces the shortest. */
  readonly isProbe: boolean;
  readonly timing: MarkTiming;
}

/**
 * Decides how many bytes a connection may have in flight. Times are on the monotonic clock, in milliseconds.
 *
 * Sockets and proxies accept megabytes, and nothing can overtake what they hold. So the sender puts a *mark* behind each
 * quarter of its window, and the peer answers it with a *receipt*, which shows that the bytes before it have arrived.
 * The window is twice what has arrived within the last *horizon*, which is the shortest round trip plus 100 ms. It
 * therefore at least doubles with each round trip until the link is full, and then holds two horizons' worth of bytes.
 * It stays at 32 KiB or more, unless round trips then take much longer than that.
 *
 * BBR (Cardwell and others, 2016) also derives its window from the delivery rate. We count bytes instead of
 * extrapolating a rate, because a traffic shaper lets the first few through at full speed.
 *
 * Where a mark can overtake the bytes of other channels, as in WebRTC, the window grows too large. But there a small
 * message overtakes them too.
 */
export class CongestionWindow {
  /** The timing of the mark that will follow the bytes that are sent now. */
  nextMark: MarkTiming = { roundTripMs: 0 };
  readonly #marks: PendingMark[] = [];
  #bytes: number = windowBytes.first;
  #inFlightBytes = 0;
  #unmarkedBytes = 0;
  /** The bytes that have arrived, each weighted down exponentially with its age. */
  #recentBytes = 0;
  #receiptAt = Number.NEGATIVE_INFINITY;
  #roundTripMsMin = Number.POSITIVE_INFINITY;
  /** True if the last round trip took clearly longer than the two horizons that a full window explains. */
  #isDelayUnexplained = false;
  /** When the last mark that has been answered was sent. */
  #confirmedUntil = Number.NEGATIVE_INFINITY;
  #ticksUntilProbe: number = congestionLimits.probeTicks;

  /** The most bytes to send at once, and the distance between marks. */
  get segmentBytes(): number {
    const bytes = this.#needsProbe ? windowBytes.min : this.#bytes;
    return Math.min(Math.floor(bytes / 4), congestionLimits.segmentBytesMax);
  }

  /** True if another segment may be sent. */
  get hasRoom(): boolean {
    // A window that has shrunk may be full of unmarked bytes, for which no receipt would ever come.
    if (this.#marks.length === 0) return true;
    return this.#inFlightBytes < this.#bytes && !this.#needsProbe;
  }

  /** A route that has become longer looks like a full link. They differ only once the link has run empty. */
  get #needsProbe(): boolean {
    return this.#ticksUntilProbe <= 0 && this.#isDelayUnexplained;
  }

  /** True if so many bytes follow the last mark that they would take long on a slow link. */
  get hasLongTail(): boolean {
    return this.#unmarkedBytes >= windowBytes.idle;
  }

  /** True if bytes that were sent at this time are still waiting for their receipt. */
  isInFlight(sentAt: number): boolean {
    return this.#marks.length > 0 && sentAt >= this.#confirmedUntil;
  }

  /** Adds the round trip of a ping. If both ends begin to send at once, no mark ever finds the link empty. */
  pinged(roundTripMs: number): void {
    this.#roundTripMsMin = Math.min(this.#roundTripMsMin, roundTripMs);
  }

  /** Counts bytes that were sent. Returns true if a mark must follow them. */
  sent(bytes: number): boolean {
    this.#inFlightBytes += bytes;
    this.#unmarkedBytes += bytes;
    return this.#unmarkedBytes >= this.segmentBytes;
  }

  /** Notes that a mark was sent. */
  marked(now: number): void {
    const isAlone = this.#marks.length === 0 && this.#unmarkedBytes < 2 * this.segmentBytes;
    const isProbe = this.#needsProbe && isAlone;
    if (isProbe) this.#ticksUntilProbe = congestionLimits.probeTicks;
    this.#marks.push({
      bytes: this.#unmarkedBytes,
      sentAt: now,
      inFlightBytes: this.#inFlightBytes,
      isProbe,
      timing: this.nextMark,
    });
    this.nextMark = { roundTripMs: 0 };
    this.#unmarkedBytes = 0;
  }

  /** Handles the receipt for the oldest mark. */
  confirmed(now: number): void {
    const mark = this.#marks.shift();
    if (mark === undefined) return;
    this.#inFlightBytes -= mark.bytes;
    this.#confirmedUntil = mark.sentAt;
    const roundTripMs = now - mark.sentAt;
    mark.timing.roundTripMs = roundTripMs;
    const sinceReceiptMs = now - this.#receiptAt;
    this.#receiptAt = now;
    if (mark.isProbe || roundTripMs < this.#roundTripMsMin) this.#roundTripMsMin = roundTripMs;
    const horizonMs = this.#roundTripMsMin + congestionLimits.horizonMarginMs;
    // A probe that has begun to empty the link goes through, or the link would be emptied again and again.
    if (!this.#needsProbe) this.#isDelayUnexplained = roundTripMs > 2.5 * horizonMs;

    // If the bytes took longer than the horizon to arrive, only a part of them is recent.
    const recentShare = horizonMs / Math.max(horizonMs, Math.min(roundTripMs, sinceReceiptMs));
    this.#recentBytes *= Math.exp(-sinceReceiptMs / horizonMs);
    this.#recentBytes += mark.bytes * recentShare;
    // Receipts that arrive together make the link look fast. That happens behind the peer's own bytes, and if
    // several marks share a WebSocket message. So the round trip limits the window too.
    const roundTripMsMax = 2 * horizonMs + congestionLimits.extraDelayMsMax;
    const ceiling = (mark.inFlightBytes * roundTripMsMax) / roundTripMs;
    // Few bytes are no sign of a slow link unless they are late: there may have been little to send.
    const floor = roundTripMs > horizonMs ? windowBytes.min : this.#bytes;
    const wanted = Math.max(windowBytes.idle, 2 * this.#recentBytes);
    this.#bytes = Math.max(floor, Math.min(ceiling, wanted));
  }

  /** Handles a mark of the peer. */
  peerMarked(): void {
    // A probe would take the peer's queue for distance, and the two windows would drive each other up.
    this.#ticksUntilProbe = Math.max(this.#ticksUntilProbe, 2);
  }

  /** Halves the window, because the link may have become slower (RFC 2861). The next receipt restores what is in use. */
  age(): void {
    this.#ticksUntilProbe--;
    if (this.#bytes > windowBytes.idle) this.#bytes = Math.max(windowBytes.idle, this.#bytes / 2);
  }
}
