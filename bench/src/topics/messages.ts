import { z } from "zod";

const messageBytes = 100;
const blank = Buffer.alloc(messageBytes, "x");
/** Added to the number in an object or a text, so that all numbers have as many digits. */
const firstId = 1_000_000_000;
const idDigits = String(firstId).length;
const padding = "x".repeat(messageBytes - idDigits);

/** A message of the cases with objects. As JSON it has 100 bytes. */
export const Message = z.object({ id: z.number(), from: z.string(), text: z.string() });
/** See {@link Message}. */
export type Message = z.infer<typeof Message>;

const text = "x".repeat(
  messageBytes - JSON.stringify({ id: firstId, from: "ann", text: "" }).length,
);

/** The object with a number. */
export function objectOf(number: number): Message {
  return { id: firstId + number, from: "ann", text };
}

/** The number of an object. */
export function numberOfObject(message: Message): number {
  if (message.text.length !== text.length)
    throw new Error(`a message has the text ${message.text}`);
  return message.id - firstId;
}

/** New bytes with a number. */
export function bytesOf(number: number): Buffer {
  const bytes = Buffer.allocUnsafe(messageBytes);
  bytes.set(blank);
  bytes.writeUInt32BE(number);
  return bytes;
}

/** The number in some bytes. */
export function numberOfBytes(bytes: Uint8Array): number {
  if (bytes.length !== messageBytes) throw new Error(`a message has ${bytes.length} bytes`);
  return (
    ((bytes[0] ?? 0) << 24) | ((bytes[1] ?? 0) << 16) | ((bytes[2] ?? 0) << 8) | (bytes[3] ?? 0)
  );
}

/** A text of 100 bytes with a number. */
export function textOf(number: number): string {
  return `${firstId + number}${padding}`;
}

/** The number in such a text. */
export function numberOfText(message: string): number {
  if (message.length !== messageBytes) throw new Error(`a message has ${message.length} bytes`);
  return Number(message.slice(0, idDigits)) - firstId;
}

/** The object with a number, as JSON. */
export function jsonOf(number: number): string {
  return JSON.stringify(objectOf(number));
}

/** The number of an object that came as JSON, which is validated as ours are. */
export function numberOfJson(json: string): number {
  return numberOfObject(Message.parse(JSON.parse(json)));
}
