import type { Signal } from "@preact/signals";

/** A labelled input whose text is kept in a signal. */
export function Field(props: {
  readonly label: string;
  readonly text: Signal<string>;
  readonly class?: string;
}) {
  const { label, text } = props;
  return (
    <label>
      {label}{" "}
      <input
        class={props.class}
        value={text.value}
        onInput={(event) => {
          text.value = event.currentTarget.value;
        }}
      />
    </label>
  );
}
