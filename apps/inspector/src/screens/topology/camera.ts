import type { Layout } from "./layout.ts";

const scaleMin = 0.15;
const scaleMax = 4;
/** Space around the outermost nodes, in pixels. Their names may be on any side. */
const margin = { across: 24, down: 64 } as const;
/** Space for the names beside the outermost nodes, in units of the graph. */
const nameRoom = 75;
/** The view is kept if the layout would fit it with changes below these: a share of the scale, and pixels. */
const scaleSlack = 0.03;
const moveSlack = 12;
/** Below this scale, names and arrowheads are hidden. */
const farScale = 0.55;

/** The visible part of the graph: all of it, until the user zooms or drags. */
export class Camera {
  #scale = 1;
  #x = 0;
  #y = 0;
  #isOwn = false;
  #isFresh = true;
  #size = { width: 0, height: 0 };
  #svg: SVGSVGElement | undefined;
  #world: SVGGElement | undefined;
  #draw = (): void => {};

  /** True before the first layout is shown. */
  get isFresh(): boolean {
    return this.#isFresh;
  }

  /** True if the scale is too small for details. */
  get isFar(): boolean {
    return this.#scale < farScale;
  }

  /** The length of a pixel in the graph. */
  get pixel(): number {
    return 1 / this.#scale;
  }

  /** Fits the layout into view, unless the user has changed the view. */
  fit({ placed }: Layout): void {
    if (this.#svg === undefined || placed.size === 0) return;
    const wasFresh = this.#isFresh;
    this.#isFresh = false;
    if (this.#isOwn) return;
    const { width, height } = this.#size;
    const xs = [...placed.values()].map(({ x }) => x);
    const ys = [...placed.values()].map(({ y }) => y);
    const [left, right] = [Math.min(...xs), Math.max(...xs)];
    const [top, bottom] = [Math.min(...ys), Math.max(...ys)];
    const across = (width - 2 * margin.across) / Math.max(120, right - left + 2 * nameRoom);
    const down = (height - 2 * margin.down) / Math.max(120, bottom - top);
    const scale = Math.min(1.6, Math.max(scaleMin, Math.min(across, down)));
    const x = width / 2 - (scale * (left + right)) / 2;
    const y = height / 2 - (scale * (top + bottom)) / 2;
    const isClose =
      Math.abs(scale / this.#scale - 1) < scaleSlack &&
      Math.max(Math.abs(x - this.#x), Math.abs(y - this.#y)) < moveSlack;
    if (isClose && !wasFresh) return; // another scale has all names drawn again
    [this.#scale, this.#x, this.#y] = [scale, x, y];
    this.#show();
  }

  /**
   * Handles pointer events and the size of the graph. Returns a function that stops it.
   *
   * @param settle - computes the layout after it got another shape.
   */
  attach(
    svg: SVGSVGElement,
    world: SVGGElement,
    layout: Layout,
    { draw, settle }: { readonly draw: () => void; readonly settle: () => void },
  ): () => void {
    this.#svg = svg;
    this.#world = world;
    this.#draw = draw;
    const stop = new AbortController();
    const { signal } = stop;
    let dragged: string | undefined;
    let isDown = false;
    svg.addEventListener("wheel", (event) => this.#zoom(event), { passive: false, signal });
    svg.addEventListener(
      "pointerdown",
      (event) => {
        isDown = true;
        const node =
          event.target instanceof Element ? event.target.closest<SVGGElement>("g.node") : null;
        dragged = node?.dataset["id"];
      },
      { signal },
    );
    svg.addEventListener(
      "pointermove",
      (event) => {
        if (!isDown || event.movementX ** 2 + event.movementY ** 2 === 0) return;
        if (dragged === undefined) this.#pan(event.movementX, event.movementY);
        else {
          this.#isOwn = true;
          layout.pin(dragged, this.#toWorld(event));
          layout.tick();
          draw();
        }
      },
      { signal },
    );
    for (const end of ["pointerup", "pointerleave"] as const) {
      svg.addEventListener(
        end,
        () => {
          isDown = false;
        },
        { signal },
      );
    }
    svg.addEventListener("dblclick", () => this.#reset(layout), { signal });
    const measure = (): boolean => {
      this.#size = svg.getBoundingClientRect();
      return layout.reshape(this.#size.width / this.#size.height);
    };
    const watch = new ResizeObserver(() => {
      if (measure()) settle();
      else if (!this.isFresh) this.fit(layout);
    });
    measure();
    watch.observe(svg);
    signal.addEventListener("abort", () => watch.disconnect());
    return () => stop.abort();
  }

  #reset(layout: Layout): void {
    this.#isOwn = false;
    this.fit(layout);
  }

  #zoom(event: WheelEvent): void {
    event.preventDefault();
    this.#isOwn = true;
    const factor = Math.exp(-event.deltaY * 0.0015);
    const next = Math.min(scaleMax, Math.max(scaleMin, this.#scale * factor));
    const { left, top } = this.#svg?.getBoundingClientRect() ?? { left: 0, top: 0 };
    const [x, y] = [event.clientX - left, event.clientY - top];
    this.#x = x - ((x - this.#x) * next) / this.#scale;
    this.#y = y - ((y - this.#y) * next) / this.#scale;
    this.#scale = next;
    this.#show();
  }

  #pan(dx: number, dy: number): void {
    this.#isOwn = true;
    this.#x += dx;
    this.#y += dy;
    this.#show();
  }

  #toWorld({ clientX, clientY }: PointerEvent): { readonly x: number; readonly y: number } {
    const { left, top } = this.#svg?.getBoundingClientRect() ?? { left: 0, top: 0 };
    return {
      x: (clientX - left - this.#x) / this.#scale,
      y: (clientY - top - this.#y) / this.#scale,
    };
  }

  #show(): void {
    const [x, y] = [this.#x.toFixed(1), this.#y.toFixed(1)];
    this.#world?.setAttribute("transform", `translate(${x},${y}) scale(${this.#scale.toFixed(4)})`);
    const wasFar = this.#svg?.classList.contains("far");
    if (wasFar === this.isFar) return;
    this.#svg?.classList.toggle("far", this.isFar);
    this.#draw();
  }
}
