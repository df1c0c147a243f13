/**
 * Plots as plain SVG: means with 95 % intervals, axes and legend in the picture, readable offline, on a phone and on
 * paper. Byte-stable.
 */

export interface PlotPoint {
  readonly x: number;
  readonly y: number;
  readonly low?: number;
  readonly high?: number;
  /** The true value is at least this: an arrow points up from it. */
  readonly isCensored?: boolean;
}

export interface PlotLine {
  readonly name: string;
  readonly points: readonly PlotPoint[];
  /** Drawn with a band and no dots, however few its points are. */
  readonly isCurve?: boolean;
}

export interface PlotInit {
  /** The accessible title. Sighted readers get a separate caption. */
  readonly title: string;
  /** Titles of the axes, with units. */
  readonly xName: string;
  readonly yName: string;
  readonly lines: readonly PlotLine[];
  /** No value is larger, so that no interval is drawn beyond it. */
  readonly yMax?: number;
  /** Labels under the points instead of numbers, by index: x is 0, 1, 2, … */
  readonly labels?: readonly string[];
}

/** Plot widths for desktop and phone. The font size is the same in both. */
export const widths = { wide: 640, narrow: 360 };
const height = 304;
const margin = { left: 76, right: 16, top: 16, bottom: 48 };
/** More points than this are a curve: its intervals are a band, and it has no dots. */
const dotsMax = 40;
/** More bands than this cover each other. */
const bandsMax = 3;
/** Legend metrics in pixels. */
const charWidth = 6.6;
const rowHeight = 18;
const legendLeft = 12;
/** A palette that colour-blind readers can distinguish (Okabe and Ito 2008). */
export const colours = ['#0072b2', '#d55e00', '#009e73', '#cc79a7', '#56b4e9', '#e69f00', '#555555'];

export function drawPlot(given: PlotInit, width = widths.wide): string {
  const init = clip(given);
  const points = init.lines.flatMap((line) => line.points);
  const xs = points.map((point) => point.x);
  const ys = points.flatMap((point) => [point.y, point.low ?? point.y, point.high ?? point.y]);
  const isLog = init.labels === undefined && Math.min(...xs) > 0 && Math.max(...xs) / Math.min(...xs) >= 30;
  // Leave a margin for offset points. Curves need none.
  const inset = init.lines.every(isCurve) ? 0 : 12 + 3 * init.lines.length;
  const x = scale(
    xs.map((value) => (isLog ? Math.log10(value) : value)),
    margin.left + inset,
    width - margin.right - inset,
  );
  const y = scale(roundBounds([...ys, 0]), height - margin.bottom, margin.top);
  const xAt = (value: number) => x.at(isLog ? Math.log10(value) : value);
  const isCategory = init.labels !== undefined;
  const body = init.lines.map((line, i) => {
    // Beside each other, so that no interval hides another.
    const aside = isCurve(line) ? 0 : (i - (init.lines.length - 1) / 2) * 6;
    const at = (value: number) => (Number(xAt(value)) + aside).toFixed(1);
    return drawLine(
      line,
      { ...lookOf(i), isJoined: !isCategory, index: i, lineCount: init.lines.length },
      at,
      y.at,
    );
  });
  const legend = init.lines.length < 2 ? undefined : layOutLegend(init.lines, width);
  const isCensored = points.some((point) => point.isCensored);
  const rowCount = (legend?.rowCount ?? 0) + Number(isCensored);
  const whole = height + (rowCount === 0 ? 0 : rowCount * rowHeight + 8);
  const middle = (margin.top + height - margin.bottom) / 2;
  return [
    `<svg viewBox="0 0 ${width} ${whole}" role="img" aria-label="${escapeHtml(init.title)}">`,
    ...wrap(init.yName).map((text, i) => {
      const at = `${12 + i * 14} ${middle}`;
      return `<text transform="translate(${at}) rotate(-90)" text-anchor="middle">${escapeHtml(text)}</text>`;
    }),
    ...drawYAxis(y, width),
    ...drawXAxis(
      init,
      [...new Set(xs)].sort((a, b) => a - b),
      xAt,
      width,
    ),
    ...body,
    ...(legend === undefined
      ? []
      : drawKeys(legend, init.lines.every(isCurve) && init.lines.length <= bandsMax)),
    ...(isCensored ? [drawCensoredKey(whole - rowHeight)] : []),
    '</svg>',
  ].join('\n');
}

/** Wraps a plot as a standalone SVG file. */
export function toSvgFile(plot: string): string {
  const style = 'text{font:12px Helvetica,Arial,sans-serif}.grid{stroke:#ddd}';
  const head = `<svg xmlns="http://www.w3.org/2000/svg" width="${widths.wide}"`;
  return `${plot.replace('<svg', head).replace('>', `><style>${style}</style>`)}\n`;
}

function isCurve(line: PlotLine): boolean {
  return line.isCurve === true || line.points.length > dotsMax;
}

/** Maximum characters per line of the vertical axis title. */
const sideMax = 42;

/** The title of an upright axis in two lines at most. */
function wrap(text: string): readonly string[] {
  if (text.length <= sideMax) return [text];
  const space = text.lastIndexOf(' ', sideMax);
  const at = space < 1 ? sideMax : space;
  const rest = text.slice(at).trim();
  return [text.slice(0, at), rest.length > sideMax ? `${rest.slice(0, sideMax - 1)}…` : rest];
}

export function escapeHtml(text: string): string {
  return text
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replaceAll('"', '&quot;');
}

/** Four digits, no exponent where a person would write none. */
export function showNumber(value: number): string {
  return String(Number(value.toPrecision(4)));
}

/** Formats a short axis label. All labels of one axis use the unit (k, M) of its `largest` value. */
function showShort(value: number, largest = value): string {
  const size = value === 0 ? 0 : Math.abs(largest);
  if (size >= 1e6) return `${showNumber(value / 1e6)}M`;
  return size >= 1e4 ? `${showNumber(value / 1e3)}k` : showNumber(value);
}

interface Scale {
  readonly low: number;
  readonly high: number;
  at(value: number): string;
}

function scale(values: readonly number[], from: number, to: number): Scale {
  const low = Math.min(...values);
  const high = Math.max(...values);
  const span = high - low || 1;
  return { low, high: low + span, at: (value) => (from + ((value - low) / span) * (to - from)).toFixed(1) };
}

function drawLine(
  line: PlotLine,
  {
    colour,
    dash,
    mark,
    isJoined,
    index,
    lineCount,
  }: Look & { readonly isJoined: boolean; readonly index: number; readonly lineCount: number },
  xAt: (value: number) => string,
  yAt: (value: number) => string,
): string {
  const path = line.points.map((point) => `${xAt(point.x)},${yAt(point.y)}`).join(' ');
  const joined = `<polyline points="${path}" fill="none" stroke="${colour}" stroke-width="2"${dash}/>`;
  const ranged = line.points.filter((point) => point.low !== undefined && point.high !== undefined);
  if (isCurve(line) && lineCount <= bandsMax) {
    const edge = [
      ...ranged.map((point) => `${xAt(point.x)},${yAt(point.high!)}`),
      ...ranged.toReversed().map((point) => `${xAt(point.x)},${yAt(point.low!)}`),
    ].join(' ');
    return `<polygon points="${edge}" fill="${colour}" opacity="0.15"/>\n${joined}`;
  }
  // Many curves take turns to show a point with its interval.
  const every = Math.max(lineCount, Math.ceil(line.points.length / 5));
  const shown = isCurve(line)
    ? line.points.filter((_, i) => (line.points.length - 1 - i) % every === index)
    : line.points;
  const bars = shown
    .filter((point) => ranged.includes(point))
    .map((point) => {
      const at = xAt(point.x);
      return `<line x1="${at}" x2="${at}" y1="${yAt(point.low!)}" y2="${yAt(point.high!)}" stroke="${colour}"/>`;
    });
  const dots = shown.map((point) => drawMark(mark, Number(xAt(point.x)), Number(yAt(point.y)), colour));
  const arrows = line.points
    .filter((point) => point.isCensored)
    .map((point) => drawArrow(Number(xAt(point.x)), Number(yAt(point.y)), colour));
  return [...(isJoined ? [joined] : []), ...bars, ...dots, ...arrows].join('\n');
}

function drawArrow(x: number, y: number, colour: string): string {
  return `<path class="censored" d="M${x} ${y}v-14m-4 5l4-5l4 5" fill="none" stroke="${colour}" stroke-width="2"/>`;
}

function drawCensoredKey(y: number): string {
  const words = `<text x="${legendLeft + 30}" y="${y + 4}">lower bound: some runs ended first (censored)</text>`;
  return drawArrow(legendLeft + 12, y + 7, '#555555') + words;
}

/** Clips intervals to the metric's possible range: at most `yMax`, and at least 0 unless a value is negative. */
function clip(init: PlotInit): PlotInit {
  const { lines, yMax = Number.POSITIVE_INFINITY } = init;
  const isNegative = lines.some((line) => line.points.some(({ y }) => y < 0));
  const yMin = isNegative ? Number.NEGATIVE_INFINITY : 0;
  const clipPoint = ({ low, high, ...point }: PlotPoint): PlotPoint =>
    low === undefined || high === undefined
      ? point
      : { ...point, low: Math.max(yMin, low), high: Math.min(yMax, high) };
  return { ...init, lines: lines.map((line) => ({ ...line, points: line.points.map(clipPoint) })) };
}

interface Legend {
  /** Each in as many rows as it needs. */
  readonly names: readonly (readonly string[])[];
  readonly rowsPerName: number;
  readonly columnCount: number;
  readonly columnWidth: number;
  readonly rowCount: number;
}

/** Under the axis, in as many columns as the longest name leaves; names that have no room are broken. */
function layOutLegend(lines: readonly PlotLine[], width: number): Legend {
  const capacity = width - legendLeft - margin.right;
  const keyWidth = 44;
  const row = new RegExp(`\\S.{0,${Math.floor((capacity - keyWidth) / charWidth) - 1}}(?= |$)|\\S+`, 'g');
  const names = lines.map(({ name }) => name.match(row) ?? ['']);
  const rowsPerName = Math.max(...names.map(({ length }) => length));
  const longest = Math.max(...names.flat().map(({ length }) => length));
  const columnCount = Math.max(1, Math.floor(capacity / (longest * charWidth + keyWidth)));
  return {
    names,
    rowsPerName,
    columnCount,
    columnWidth: capacity / columnCount,
    rowCount: Math.ceil(lines.length / columnCount) * rowsPerName,
  };
}

function drawKeys({ names, rowsPerName, columnCount, columnWidth }: Legend, areCurves: boolean): string[] {
  return names.map((name, i) => {
    const { colour, dash, mark } = lookOf(i);
    const x = legendLeft + (i % columnCount) * columnWidth;
    const y = height + 8 + Math.floor(i / columnCount) * rowsPerName * rowHeight;
    const stroke = `<line x1="${x.toFixed(1)}" x2="${(x + 24).toFixed(1)}" y1="${y}" y2="${y}" stroke="${colour}" stroke-width="2"${dash}/>`;
    const point = areCurves ? '' : drawMark(mark, x + 12, y, colour);
    const rows = name.map(
      (words, at) => `<text x="${(x + 30).toFixed(1)}" y="${y + 4 + 14 * at}">${escapeHtml(words)}</text>`,
    );
    return `${stroke}${point}${rows.join('')}`;
  });
}

interface Look {
  readonly colour: string;
  /** An attribute, or nothing for a solid line. */
  readonly dash: string;
  readonly mark: Mark;
}

/** Marker shapes that distinguish lines in greyscale print. */
const marks = ['circle', 'square', 'diamond', 'triangle'] as const;
type Mark = (typeof marks)[number];

function drawMark(mark: Mark, x: number, y: number, colour: string): string {
  if (mark === 'circle')
    return `<circle cx="${x.toFixed(1)}" cy="${y.toFixed(1)}" r="3.5" fill="${colour}"/>`;
  const corners = {
    square: [-3.2, -3.2, 3.2, -3.2, 3.2, 3.2, -3.2, 3.2],
    diamond: [0, -4.6, 4.6, 0, 0, 4.6, -4.6, 0],
    triangle: [0, -4.4, 4.2, 3, -4.2, 3],
  }[mark];
  const points = corners.map((by, i) => ((i % 2 === 0 ? x : y) + by).toFixed(1)).join(' ');
  return `<polygon points="${points}" fill="${colour}"/>`;
}

/** Colours first; beyond them the same again, dashed. */
function lookOf(index: number): Look {
  const dashes = ['', ' stroke-dasharray="7 4"', ' stroke-dasharray="2 4"', ' stroke-dasharray="10 3 2 3"'];
  return {
    colour: colours[index % colours.length]!,
    dash: dashes[Math.floor(index / colours.length) % dashes.length]!,
    mark: marks[index % marks.length]!,
  };
}

/** Bounds on whole steps of 1, 2 or 5 times a power of ten, so that the axis reads well. */
function roundBounds(values: readonly number[]): readonly number[] {
  const step = niceStep(Math.max(...values) - Math.min(...values));
  return [Math.floor(Math.min(...values) / step) * step, Math.ceil(Math.max(...values) / step - 1e-9) * step];
}

function niceStep(span: number): number {
  const rough = (span || 1) / 5;
  const power = 10 ** Math.floor(Math.log10(rough));
  return power * (rough <= power ? 1 : rough <= 2 * power ? 2 : rough <= 5 * power ? 5 : 10);
}

function drawYAxis(y: Scale, width: number): string[] {
  const step = niceStep(y.high - y.low);
  const count = Math.round((y.high - y.low) / step);
  return Array.from({ length: count + 1 }, (_, i) => {
    const value = y.low + i * step;
    const at = y.at(value);
    const grid = `<line class="grid" x1="${margin.left}" x2="${width - margin.right}" y1="${at}" y2="${at}"/>`;
    return `${grid}<text x="${margin.left - 6}" y="${Number(at) + 4}" text-anchor="end">${showShort(value, Math.max(y.high, -y.low))}</text>`;
  });
}

function drawXAxis(
  init: PlotInit,
  values: readonly number[],
  xAt: (value: number) => string,
  width: number,
): string[] {
  const y = height - margin.bottom + 16;
  const ticks = ticksOf(init, values).map((value) => {
    const label = init.labels?.[value] ?? showShort(value);
    return `<text x="${xAt(value)}" y="${y}" text-anchor="middle">${escapeHtml(label)}</text>`;
  });
  const middle = (margin.left + width - margin.right) / 2;
  return [
    ...ticks,
    `<text x="${middle}" y="${height - 12}" text-anchor="middle">${escapeHtml(init.xName)}</text>`,
  ];
}

/** Chooses axis ticks: the data values (up to eight) for points, and round numbers for curves. */
function ticksOf({ lines }: PlotInit, values: readonly number[]): readonly number[] {
  const every = Math.ceil(values.length / 8);
  if (!lines.every(isCurve)) return values.filter((_, i) => i % every === 0);
  const [low, high] = [values[0]!, values.at(-1)!];
  const step = niceStep(high - low);
  const first = Math.ceil(low / step);
  return Array.from({ length: Math.floor(high / step) - first + 1 }, (_, i) => (first + i) * step);
}
