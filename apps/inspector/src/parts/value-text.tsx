import { useSignal } from "@preact/signals";
import { sanitize } from "../model/sanitize.ts";
import "../styles/value-text.css";

/** How much of a value is shown until the reader asks for more. */
const foldedLinesMax = 24;
const foldedLengthMax = 2_000;
/** A longer text is not coloured, because each colour takes an element. */
const colouredLengthMax = 20_000;

/** A quoted field name, a string, or a number, date or constant. */
const token =
  /("(?:[^"\\]|\\.)*":)|("(?:[^"\\]|\\.)*"?)|(Date\([^)]*\)|<[\da-f ]*>?|-?\b\d[\d.e+-]*n?|\b(?:true|false|null|undefined)\b(?!:))/g;

/**
 * A value that the server has written with `showValue`. A long value is folded. `onMore` asks the server for the rest
 * of a value that it has cut.
 */
export function ValueText(props: {
  readonly value: { readonly text: string; readonly isCut: boolean };
  /** What the value is, such as "value" or "result". It names the button that unfolds it. */
  readonly name: string;
  readonly onMore?: () => void;
}) {
  const { value, name, onMore } = props;
  const isUnfolded = useSignal(false);
  const folded = value.text.slice(0, foldedLengthMax).split("\n", foldedLinesMax).join("\n");
  const shown = isUnfolded.value ? value.text : folded;
  const isPartial = value.isCut || shown.length < value.text.length;
  const text = shown
    .split("\n")
    .map((line) => sanitize(line, 6 * line.length + 1))
    .join("\n");
  const unfold = (): void => {
    isUnfolded.value = true;
    if (value.isCut) onMore?.();
  };
  return (
    <div class="value-text">
      <pre dir="ltr">
        {text.length > colouredLengthMax ? text : coloured(text)}
        {isPartial && " …"}
      </pre>
      {isPartial && !isUnfolded.value && (
        <button type="button" onClick={unfold}>
          Show more of the {name}
        </button>
      )}
      {value.isCut && isUnfolded.value && <p class="hint">The rest is too long to be shown.</p>}
    </div>
  );
}

function coloured(text: string) {
  // `split` returns the text between two tokens, followed by the three groups of the next token.
  const classes = [undefined, undefined, "string", "literal"];
  return text.split(token).map((part, at) => {
    const name = classes[at % classes.length];
    return part === undefined || name === undefined ? (
      part
    ) : (
      <span key={at} class={name}>
        {part}
      </span>
    );
  });
}
