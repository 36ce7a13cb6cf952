import { useSignal } from "@preact/signals";
import { sanitize } from "../../model/sanitize.ts";
import { ActionButton } from "../../parts/action-button.tsx";
import { Field } from "../../parts/field.tsx";
import { SafeText } from "../../parts/text.tsx";
import { Time } from "../../parts/time.tsx";
import { change, type OutputOf, whyReadOnly } from "../../shell/server.ts";
import { type JobPlace, State } from "./links.tsx";
import { FoldedValue } from "./timeline.tsx";

type Job = NonNullable<OutputOf<"job.get">>;

/** The signals that a job waits for or was sent, by name, and a form to send a signal. */
export function Signals({
  place,
  job,
  isOpen,
}: {
  readonly place: JobPlace;
  readonly job: Job;
  readonly isOpen: boolean;
}) {
  const { signals, signalCount } = job;
  if (signals.length === 0 && !isOpen) return null;
  // A signal goes to the newest wait, because an older wait may have lost a race.
  const awaited = signals.findLast(({ state }) => state === "awaited")?.name;
  return (
    <section class="card part" aria-labelledby="signals">
      <h2 id="signals">Signals</h2>
      {signalCount > signals.length && (
        <p class="hint">
          These are the last {signals.length} of {signalCount}.
        </p>
      )}
      <ul class="signals" aria-labelledby="signals">
        {signals.map(({ name, state, at, value }, index) => (
          <li key={index}>
            <strong>
              <SafeText text={name} max={256} />
            </strong>
            <State of={state} />
            {value !== undefined && <FoldedValue value={value} name={`signal ${index + 1}`} />}
            <Time at={at} />
          </li>
        ))}
      </ul>
      {isOpen && (
        <details open={awaited !== undefined}>
          <summary>Send a signal</summary>
          <SignalForm key={awaited} place={place} awaited={awaited} waitedFor={job.waitedFor} />
        </details>
      )}
    </section>
  );
}

function SignalForm(props: {
  readonly place: JobPlace;
  readonly awaited: string | undefined;
  readonly waitedFor: readonly string[];
}) {
  const { place, awaited = "", waitedFor } = props;
  const name = useSignal(awaited);
  const value = useSignal("");
  const quoted = `“${sanitize(name.value, 60)}”`;
  const known =
    waitedFor.length === 0 ? "" : ` It has waited for ${sanitize(waitedFor.join(", "), 200)}.`;
  const warning =
    name.value === "" || waitedFor.includes(name.value)
      ? ""
      : `This job has never waited for ${quoted}, so the signal is only kept until it does.${known}`;
  const send = async (): Promise<string> => {
    const isSent = await change("job.signal", { ...place, name: name.value, value: value.value });
    return isSent ? "Sent." : "The job has ended, so nothing was sent.";
  };
  return (
    <div class="signal-form">
      <Field label="Name of the signal" text={name} />
      <Field label="Value as JSON" text={value} />
      {warning !== "" && <p class="notice warning">{warning}</p>}
      <ActionButton
        label="Send signal"
        question={`The job will get the signal ${quoted}, which cannot be taken back. ${warning}`}
        disabledBecause={
          whyReadOnly.value ?? (name.value === "" ? "Enter the name of the signal." : undefined)
        }
        run={send}
      />
    </div>
  );
}
