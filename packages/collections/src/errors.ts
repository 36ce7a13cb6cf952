/** An error that refuses a change. All members refuse it, and the state does not change. */
export class RefusedChange extends Error {
  override readonly name: string = "RefusedChange";
}
