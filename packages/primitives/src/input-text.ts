const decoder = new TextDecoder("utf-8", { fatal: true });

/**
 * Decodes text that a person has brought, such as a file, standard input or the body of a request. Unlike `decodeUtf8`,
 * which is for our own formats, it drops a byte order mark.
 *
 * @param source - what the error calls the text, such as `the file .env` or `line 3`.
 * @throws `RangeError` if the bytes are not UTF-8.
 */
export function decodeInput(bytes: Uint8Array, source: string): string {
  try {
    return decoder.decode(bytes);
  } catch (cause) {
    const message = `${source} is not UTF-8: save it in that encoding, and not as UTF-16 or Windows-1252`;
    throw new RangeError(message, { cause });
  }
}
