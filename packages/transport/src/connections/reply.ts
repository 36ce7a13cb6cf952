import type { Link } from "../protocol.ts";

/**
 * Sends the first message on a link, and returns the first message from the other end. @throws if
 * the link ends before that.
 */
export function replyOf<Message>(
  link: Link<Message>,
  question: Message,
  signal: AbortSignal,
): Promise<Message> {
  return new Promise((resolve, reject) => {
    signal.addEventListener("abort", () => link.close(), { once: true });
    link.listen({
      message: resolve,
      closed: ({ name }) => reject(new Error(`closed before the answer: ${name}`)),
    });
    link.send(question);
  });
}
