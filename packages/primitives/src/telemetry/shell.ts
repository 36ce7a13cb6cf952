/**
 * Returns a text as one word of a command line for sh, bash, zsh and fish. A plain name stays as it is. Every value
 * that a hint or a remedy fills into a command goes through this function.
 */
export function quoteForShell(text: string): string {
  if (/^[\w@+:,./-][\w@+=:,./-]*$/.test(text)) return text;
  // fish reads a backslash within single quotes as an escape, so that stands outside them, as a quote does.
  return `'${text.replaceAll(/['\\]/g, "'\\$&'")}'`;
}

/**
 * Returns the positional arguments that end a command line. If one begins with a dash, it would be taken for an option,
 * so they get `--` before them. The options of the command therefore have to come first.
 */
export function quoteArguments(...texts: readonly string[]): string {
  const words = texts.map(quoteForShell).join(" ");
  return texts.some((text) => text.startsWith("-")) ? `-- ${words}` : words;
}
