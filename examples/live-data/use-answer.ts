import { useEffect, useState } from "react";
import type { AnswerEvent, Outcome } from "./read-answer.ts";

type Answer = { id: string; text: string; outcome?: Outcome };

/**
 * A component calls this once the `PUT` has succeeded, and shows its stop button until there is an `outcome`.
 * The hook imports only types from the server, so mosaik is not part of your bundle.
 */
export function useAnswer(id: string): Answer {
  const [answer, setAnswer] = useState<Answer>({ id, text: "" });

  useEffect(() => {
    const left = new AbortController();
    function follow() {
      if (left.signal.aborted) return;
      const source = new EventSource(`/answers/${id}/events`);
      left.signal.onabort = () => source.close();
      source.onmessage = ({ data }) => {
        const event: AnswerEvent = JSON.parse(data);
        if (event.kind === "start") setAnswer({ id, text: "" });
        if (event.kind === "text") setAnswer(({ text }) => ({ id, text: text + event.text }));
        if (event.kind === "end") {
          source.close();
          setAnswer(({ text }) => ({ id, text, outcome: event.outcome }));
        }
      };
      source.onerror = () => {
        if (source.readyState === EventSource.CLOSED) setTimeout(follow, 1_000);
      };
    }
    setAnswer({ id, text: "" });
    follow();
    return () => left.abort();
  }, [id]);

  return answer.id === id ? answer : { id, text: "" };
}
