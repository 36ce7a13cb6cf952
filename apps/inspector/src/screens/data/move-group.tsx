import { useSignal } from "@preact/signals";
import { ActionButton } from "../../parts/action-button.tsx";
import { Field } from "../../parts/field.tsx";
import { formatCount, formatCountOf } from "../../parts/format.ts";
import { countProblem, parseCount } from "../../parts/typed-number.ts";
import { useRead } from "../../parts/use-read.ts";
import { change, whyReadOnly } from "../../shell/server.ts";

/** Moves a consumer group. The server says beforehand what that would discard, and keeps to it. */
export function MoveGroup({ log, group }: { readonly log: string; readonly group: string }) {
  const place = useSignal("first");
  const offset = useSignal("");
  const to =
    place.value === "first" || place.value === "latest" ? place.value : parseCount(offset.value);
  const move = { log, group, to: to ?? "first" } as const;
  const isOn = to !== undefined && whyReadOnly.value === undefined;
  const { value: effect, error } = useRead("log.moveEffect", move, { isOn });
  const whyNot = (): string | undefined => {
    if (to === undefined) return countProblem(offset.value) ?? "Type an offset.";
    if (error !== undefined) return `What the move would discard is unknown: ${error.message}`;
    if (effect === undefined) return "Checking what the move would discard.";
    if (typeof to !== "number" || to <= effect.nextOffset) return undefined;
    return `The log has no such offset. Type one up to ${formatCount(effect.nextOffset)}, which its next event gets.`;
  };
  return (
    <ActionButton
      label="Move the group"
      subject={String(to)}
      discards={effect?.discards ?? "its position, but no event"}
      question={effect?.notes.join(" ")}
      disabledBecause={whyReadOnly.value ?? whyNot()}
      run={async () => {
        if (effect === undefined) return; // The button is disabled until the effect is known.
        const { discarded } = await change("log.moveGroup", { ...move, seen: effect.seen });
        return `Moved, and discarded ${formatCountOf(discarded, "event")}.`;
      }}
    >
      <label>
        To{" "}
        <select
          value={place.value}
          onChange={(event) => {
            place.value = event.currentTarget.value;
          }}
        >
          <option value="first">the oldest event</option>
          <option value="latest">the end of the log</option>
          <option value="offset">an offset</option>
        </select>
      </label>
      {place.value === "offset" && <Field label="Offset" text={offset} />}
    </ActionButton>
  );
}
