/** One way in which an editor or a shell saves a text. */
export interface TextVariant {
  readonly name: string;
  readonly bytes: Uint8Array;
  /** False if a command has to refuse the bytes, and say that they are not UTF-8. */
  readonly isUtf8: boolean;
}

/** The forms in which people bring a text. The lines of `text` all end with a line feed. */
export function variantsOf(text: string): readonly TextVariant[] {
  const utf8 = (name: string, saved: string): TextVariant => ({
    name,
    bytes: Buffer.from(saved),
    isUtf8: true,
  });
  const withCrlf = text.replaceAll("\n", "\r\n");
  return [
    utf8("CRLF", withCrlf),
    utf8("a byte order mark", `\uFEFF${text}`),
    utf8("empty lines", `\n${text.replaceAll("\n", "\n\n")}`),
    utf8("no last newline", text.replace(/\n$/, "")),
    { name: "UTF-16", bytes: Buffer.from(`\uFEFF${withCrlf}`, "utf16le"), isUtf8: false },
  ];
}
