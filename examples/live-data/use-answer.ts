import { useEffect, useState } from "react";
import type { AnswerEvent, Outcome } from "./read-answer.ts";

export function useAnswer(id: string) {
  const [answer, setAnswer] = useState<{ text: string; outcome?: Outcome }>({ text: "" });

  useEffect(() => {
    const left = new AbortController();
    function follow() {
      if (left.signal.aborted) return;
      const source = new EventSource(`/answers/${id}/events`);
      left.signal.onabort = () => source.close();
      source.onmessage = ({ data }) => {
        const event: AnswerEvent = JSON.parse(data);
        if (event.kind === "start") setAnswer({ text: "" });
        if (event.kind === "text") setAnswer(({ text }) => ({ text: text + event.text }));
        if (event.kind === "end") {
          source.close();
          setAnswer(({ text }) => ({ text, outcome: event.outcome }));
        }
      };
      source.onerror = () => {
        if (source.readyState === EventSource.CLOSED) setTimeout(follow, 1_000);
      };
    }
    setAnswer({ text: "" });
    follow();
    return () => left.abort();
  }, [id]);

  return answer;
}
