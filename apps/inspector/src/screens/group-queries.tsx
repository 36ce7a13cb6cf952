import { useSignal } from "@preact/signals";
import type { ObservedGroup } from "mosaik/internal";
import { nameIn, peerOfMember } from "../model/identity.ts";
import { sanitize } from "../model/sanitize.ts";
import { ActionButton } from "../parts/action-button.tsx";
import { Field } from "../parts/field.tsx";
import { formatClock, formatCount } from "../parts/format.ts";
import { ValueText } from "../parts/value-text.tsx";
import { view } from "../shell/app.ts";
import { whyNotReadGroup } from "../shell/nodes.ts";
import { change, type OutputOf, userMayChange, whyReadOnly } from "../shell/server.ts";

type Answer = OutputOf<"group.query"> & { readonly call: string; readonly source: string };

/** The queries of a group's machine, and a form that runs one on the most up-to-date member. */
export function GroupQueries({ group }: { readonly group: ObservedGroup }) {
  const { queries = [], me } = group.best;
  const [chosen, input] = [useSignal(""), useSignal("")];
  const answer = useSignal<Answer | undefined>(undefined);
  const name = queries.includes(chosen.value) ? chosen.value : queries[0];
  if (name === undefined) return null;
  const run = async (): Promise<void> => {
    answer.value = undefined;
    const peer = peerOfMember(me);
    const text = input.value.trim();
    const request = { peer, group: group.id, name, input: text || undefined };
    const output = await change("group.query", request);
    const source = `${nameIn(view.value.snapshot, peer)} at ${formatClock(Date.now())}`;
    answer.value = { ...output, call: `${name}(${text})`, source };
  };
  const shown = answer.value;
  const whyNot = userMayChange.value ? whyNotReadGroup(peerOfMember(me), group) : whyReadOnly.value;
  return (
    <section class="card stack queries" aria-labelledby="queries">
      <h2 id="queries">Queries</h2>
      <div class="act" role="radiogroup" aria-label="Query">
        {queries.map((each) => (
          <label key={each}>
            <input
              type="radio"
              name="query"
              checked={each === name}
              onChange={() => {
                chosen.value = each;
              }}
            />{" "}
            <code>{sanitize(each, 60)}</code>
          </label>
        ))}
      </div>
      <ActionButton label="Run the query" subject={name} disabledBecause={whyNot} run={run}>
        <Field label="Input as JSON, if any" text={input} class="json" />
      </ActionButton>
      {shown && (
        <>
          <p class="hint">
            <code>{sanitize(shown.call, 80)}</code> was answered by {shown.source}, at position{" "}
            {formatCount(shown.position)}.
          </p>
          {!shown.online && (
            <p class="notice">
              That member was not in step with a leader, so its answer may be out of date.
            </p>
          )}
          <ValueText value={shown.value} name="answer" />
        </>
      )}
    </section>
  );
}
