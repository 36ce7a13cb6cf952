import { SafeText } from "../../parts/text.tsx";
import type { OutputOf } from "../../shell/server.ts";

/** A thrown error with its causes. */
export type ErrorChain = NonNullable<NonNullable<OutputOf<"job.get">>["error"]>;

/** The most lines of a message that are shown. */
const messageLinesMax = 100;

const relations = { thrown: "Thrown as", cause: "Wrapped in", member: "Together with" } as const;

/** An error, beginning with its root cause and the place in the application where it came up. */
export function ErrorView({ chain }: { readonly chain: ErrorChain }) {
  const { root, others } = chain;
  const origin = [root, ...others].flatMap(({ frames }) => frames).find(isOwnFrame);
  return (
    <div class="error-view">
      <p class="root">
        <Message text={root.title} />
      </p>
      {origin !== undefined && (
        <p class="origin">
          at <Frame text={origin} isShort />
        </p>
      )}
      {others.map(({ relation, title }, at) => (
        <p key={at} class="outer">
          <small>{relations[relation]}</small>
          <Message text={title} />
        </p>
      ))}
      {[root, ...others].some(({ frames }) => frames.length > 0) && (
        <details>
          <summary>{others.length === 0 ? "Stack" : "Stacks"}</summary>
          {[root, ...others].map(({ title, frames }, at) => (
            <div key={at} class="frames">
              {others.length > 0 && <SafeText text={firstLine(title)} max={200} />}
              {frames.map((frame, at) => (
                <div key={at} class={isOwnFrame(frame) ? "own" : undefined}>
                  at <Frame text={frame} />
                </div>
              ))}
            </div>
          ))}
        </details>
      )}
    </div>
  );
}

/** An error in a list: its root cause on one line, which unfolds to the whole error. */
export function FoldedError({ chain }: { readonly chain: ErrorChain }) {
  return (
    <details>
      <summary class="reason">
        <SafeText text={firstLine(chain.root.title)} max={200} />
      </summary>
      <ErrorView chain={chain} />
    </details>
  );
}

function firstLine(text: string): string {
  return text.split("\n", 1).join();
}

/** A text of several lines. Each line is sanitised by itself, so that the breaks survive. */
export function Message({ text }: { readonly text: string }) {
  return (
    <span class="message">
      {text.split("\n", messageLinesMax).map((line, at) => (
        <SafeText key={at} text={line} max={4_096} />
      ))}
    </span>
  );
}

function Frame({ text, isShort }: { readonly text: string; readonly isShort?: boolean }) {
  // The last folder and the file are enough to find the line.
  const shown = isShort
    ? text.replace(/(?:file:\/\/)?\/(?:[^\s()/]+\/)+([^\s()/]+\/[^\s()/]+)/, "$1")
    : text;
  return (
    <code>
      <SafeText text={shown} max={1_000} />
    </code>
  );
}

/** True for a frame with a line number that is neither in the runtime nor in a library. */
function isOwnFrame(frame: string): boolean {
  return /:\d+:\d+\)?$/.test(frame) && !/node_modules|(^|[ (])(node|ext|native):/.test(frame);
}
