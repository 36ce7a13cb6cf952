/**
 * Returns a text as one word of a command line for sh, bash, zsh and fish. A plain name stays as it is. Every value
 * that a hint or a remedy fills into a command goes through this function.
 */
export function quoteForShell(text: string): string {
  if (/^[\w@+:,./-][\w@+=:,./-]*$/.test(text)) return text;
  // fish reads a backslash within single quotes as an escape, so that stands outside them, as a quote does.
  return `'${text.replaceAll(/['\\]/g, "'\\$&'")}'`;
}
