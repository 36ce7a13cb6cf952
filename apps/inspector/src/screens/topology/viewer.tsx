import { useSignal } from "@preact/signals";
import { select } from "d3-selection";
import { type D3ZoomEvent, zoom, zoomIdentity, zoomTransform } from "d3-zoom";
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useMemo, useRef } from "preact/hooks";
import type { Size } from "./layout.ts";

/** The factor by which a key or a button zooms. */
const zoomStep = 1.5;
/** The share of the view by which an arrow key pans. */
const panStep = 0.1;
/** A drawing can be enlarged until the view shows this many of its pixels, which is about one box. */
const detailMin = 200;

/**
 * A frame that shows a whole drawing of this size, and in which it can be panned and zoomed. The browser does the
 * fitting through `viewBox`, so the drawing fits whenever its transform is the identity.
 *
 * The zoom survives changes of the network. It is reset when `selection` changes, which stands for whatever the user
 * has filtered or unfolded.
 */
export function Viewer(
  props: Size & {
    readonly label: string;
    readonly selection: string;
    readonly children: ComponentChildren;
  },
) {
  const { width, height, label, selection, children } = props;
  const svg = useRef<SVGSVGElement>(null);
  const content = useRef<SVGGElement>(null);
  const isMoved = useSignal(false);
  const behaviour = useMemo(
    () =>
      zoom<SVGSVGElement, unknown>()
        .touchable(true)
        .clickDistance(4) // a hand that slips a little still clicks
        .filter((event: Event) => isForDrawing(event, isMoved.value))
        // The library's default suits the small steps of a touchpad, and would zoom fourfold for one notch of a wheel.
        .wheelDelta(({ deltaY }: WheelEvent) => Math.max(-0.4, Math.min(0.4, -deltaY / 50)))
        .on("zoom", ({ transform }: D3ZoomEvent<SVGSVGElement, unknown>) => {
          content.current?.setAttribute("transform", transform.toString());
          isMoved.value = transform.k > 1.001; // a pinch may end a rounding error away from 1
        }),
    [],
  );
  behaviour.scaleExtent([1, Math.max(2, width / detailMin, height / detailMin)]).translateExtent([
    [0, 0],
    [width, height],
  ]);
  useLayoutEffect(() => {
    if (svg.current !== null) select(svg.current).call(behaviour).on("dblclick.zoom", null);
  }, []);

  const zoomBy = (factor: number): void => {
    if (svg.current !== null) behaviour.scaleBy(select(svg.current), factor);
  };
  const panBy = (right: number, down: number): void => {
    if (svg.current === null) return;
    const share = panStep / zoomTransform(svg.current).k;
    behaviour.translateBy(select(svg.current), -right * width * share, -down * height * share);
  };
  const fit = (): void => {
    if (svg.current !== null) behaviour.transform(select(svg.current), zoomIdentity);
  };
  useLayoutEffect(fit, [selection]);
  // A drawing that has shrunk may have left the view. Any zoom brings the view back within its limits.
  useLayoutEffect(() => zoomBy(1), [width, height]);
  const keys: Readonly<Record<string, () => void>> = {
    "+": () => zoomBy(zoomStep),
    "=": () => zoomBy(zoomStep),
    "-": () => zoomBy(1 / zoomStep),
    "0": fit,
    ArrowLeft: () => panBy(-1, 0),
    ArrowRight: () => panBy(1, 0),
    ArrowUp: () => panBy(0, -1),
    ArrowDown: () => panBy(0, 1),
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    const act = keys[event.key];
    // A drawing that fits has nowhere to pan to, so the arrow keys scroll the page.
    if (event.key.startsWith("Arrow") && !isMoved.value) return;
    if (act === undefined || event.ctrlKey || event.metaKey || event.altKey) return;
    event.preventDefault();
    act();
  };
  /** Brings a link into view when the keyboard reaches it. */
  const onFocusIn = ({ target }: FocusEvent): void => {
    const box = target instanceof Element ? target.closest("foreignObject") : null;
    if (svg.current === null || box === null || !isMoved.value) return;
    if (box.querySelector(":focus-visible") === null) return;
    const { x, y, width, height } = box.getBBox();
    behaviour.translateTo(select(svg.current), x + width / 2, y + height / 2);
  };
  const buttons = [
    { name: "Zoom in", icon: "M3 8h10M8 3v10", act: () => zoomBy(zoomStep) },
    { name: "Zoom out", icon: "M3 8h10", act: () => zoomBy(1 / zoomStep) },
    { name: "Fit", icon: "M2 6V2h4M10 2h4v4M14 10v4h-4M6 14H2v-4", act: fit },
  ];
  return (
    <div
      class={`drawing ${isMoved.value ? "is-moved" : ""}`}
      role="region"
      aria-label={label}
      tabIndex={0}
      onKeyDown={onKeyDown}
      onFocusIn={onFocusIn}
      // At the limits of its zoom, the library would leave the wheel to the browser, which would zoom the page.
      onWheel={(event) => isForDrawing(event, false) && event.preventDefault()}
    >
      <div class="zoom">
        {buttons.map(({ name, icon, act }) => (
          <button
            key={name}
            type="button"
            title={name}
            aria-label={`${name}: ${label}`}
            onClick={act}
          >
            <svg viewBox="0 0 16 16" aria-hidden="true">
              <path d={icon} />
            </svg>
          </button>
        ))}
      </div>
      <svg
        ref={svg}
        role="presentation"
        viewBox={`0 0 ${width} ${height}`}
        height={height}
        style={{ "--height": `${height}px` }}
      >
        <g ref={content}>{children}</g>
      </svg>
    </div>
  );
}

/** False for the gestures that scroll the page: the wheel alone, and one finger on a drawing that has not been moved. */
function isForDrawing(event: Event, isMoved: boolean): boolean {
  if (event instanceof WheelEvent) return event.ctrlKey || event.metaKey;
  if (event instanceof MouseEvent) return event.button === 0;
  return isMoved || (event instanceof TouchEvent && event.touches.length > 1);
}
