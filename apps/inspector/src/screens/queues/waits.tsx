import { formatDateTime } from "../../parts/format.ts";
import { SafeText } from "../../parts/text.tsx";
import type { OutputOf } from "../../shell/server.ts";

type Waiting = NonNullable<NonNullable<OutputOf<"job.get">>["waiting"]>;

/** What a sleeping job waits for, in words. */
export function Waits({ of: { waits, isCut } }: { readonly of: Waiting }) {
  const texts = [...waits.map(describeWait), ...(isCut ? ["see its timeline for more"] : [])];
  return <SafeText text={texts.join("; ")} max={400} />;
}

function describeWait({ name, kind, signals = [], dueAt }: Waiting["waits"][number]): string {
  const time = (word: string) => (dueAt === undefined ? "" : ` ${word} ${formatDateTime(dueAt)}`);
  switch (kind) {
    case "signal":
      if (signals.length === 0) return `the race “${name}”${time("until")}`;
      return `the signal “${signals.join("” or “")}”${time("until")}`;
    case "sleep":
      return `the end of “${name}”${time("at")}`;
    case "child":
      return `the child “${name}”`;
    case "step":
    case "compensation":
      return `the next attempt of “${name}”${time("at")}`;
  }
}
