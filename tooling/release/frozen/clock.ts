/** Sets the wall clock of this process, which runs on from there. */
export function setClock(nowMs: number): void {
  const offsetMs = nowMs - performance.now();
  Date.now = () => Math.floor(offsetMs + performance.now());
}

/** The argument of Node.js that gives a new process the wall clock of this one. */
export function clockArgument(): string {
  const program = `import { setClock } from ${JSON.stringify(import.meta.url)};
    setClock(${Date.now()} + performance.now());`;
  return `--import=data:text/javascript,${encodeURIComponent(program)}`;
}
