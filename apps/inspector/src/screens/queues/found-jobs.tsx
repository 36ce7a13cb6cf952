import { useEffect, useRef, useState } from "preact/hooks";
import { SafeText } from "../../parts/text.tsx";
import { useRead } from "../../parts/use-read.ts";
import { JobLink, QueueLink, State } from "./links.tsx";

/** A search reads from every queue, so it waits this long for the next letter, in milliseconds. */
const typingPauseMs = 250;

/** The jobs of all queues whose ids begin with a text, and the queues that have jobs with that key. */
export function FoundJobs(props: {
  readonly text: string;
  /** True after Enter, which opens the only result or the one job with exactly this id, and else goes to the first. */
  readonly isEntered: boolean;
  readonly onAnswered: () => void;
}) {
  const { text, isEntered, onAnswered } = props;
  const list = useRef<HTMLUListElement>(null);
  const [settled, setSettled] = useState("");
  useEffect(() => {
    const timer = setTimeout(() => setSettled(text), typingPauseMs);
    return () => clearTimeout(timer);
  }, [text]);
  const options = { isOn: settled === text, everyMs: Number.POSITIVE_INFINITY };
  const { value, error } = useRead("queues.find", { text }, options);
  const { jobs = [], withKey = [], isCut = error !== undefined } = value ?? {};
  useEffect(() => {
    if (!isEntered || value === undefined) return;
    onAnswered();
    const links = [...(list.current?.querySelectorAll("a") ?? [])];
    const exact = links.slice(withKey.length).filter((_, at) => jobs[at]?.id === text);
    const [best, rival] = exact.length > 0 ? exact : links;
    if (rival === undefined) best?.click();
    else best?.focus();
  }, [isEntered, value]);
  if (jobs.length + withKey.length === 0 && !isCut) {
    return value === undefined ? null : (
      <p class="found nothing hint" role="status">
        No job has such an id or key.
      </p>
    );
  }
  return (
    // Safari does not focus a link that is clicked, so the list would close before the click ends.
    <ul
      ref={list}
      class="found"
      aria-label="Found jobs"
      onMouseDown={(event) => event.preventDefault()}
    >
      {withKey.map((queue) => (
        <li key={queue}>
          <QueueLink queue={queue} show={{ key: text }}>
            The jobs with this key in <SafeText text={queue} max={60} />
          </QueueLink>
        </li>
      ))}
      {jobs.map(({ queue, id, state }) => (
        <li key={JSON.stringify([queue, id])}>
          <JobLink queue={queue} id={id} /> <State of={state} />
        </li>
      ))}
      {isCut && <li class="hint">There may be more jobs. Open a queue to search all of it.</li>}
    </ul>
  );
}
