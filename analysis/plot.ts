/** Plots means with their 95 % intervals, as points or curves, with a legend that also works in greyscale print. */
import { extent } from 'd3-array';
import {
  type Axis,
  chartHeight,
  drawText,
  n,
  numberAxis,
  renderChart,
  type Scale,
  wrapText,
} from './chart.ts';

export interface PlotPoint {
  readonly x: number;
  readonly y: number;
  readonly low?: number;
  readonly high?: number;
  /** The value is a lower bound, which an arrow shows. */
  readonly isCensored?: boolean;
}

export interface PlotLine {
  readonly name: string;
  /** If the plot is split, lines with the same value share a panel. */
  readonly panel?: string;
  readonly points: readonly PlotPoint[];
  /** Draws the intervals as a band and omits the markers. */
  readonly isCurve?: boolean;
  /** Single observations, drawn as faint dots. */
  readonly samples?: readonly PlotPoint[];
  /** Single runs, drawn as thin curves. */
  readonly traces?: readonly (readonly PlotPoint[])[];
  /** A fitted or predicted line, drawn dashed in place of the line through the points. */
  readonly fit?: readonly PlotPoint[];
}

export interface PlotInit {
  /** The accessible title. Sighted readers get a separate caption. */
  readonly title: string;
  /** Axis titles, with units. */
  readonly xName: string;
  readonly yName: string;
  readonly lines: readonly PlotLine[];
  /** The largest possible value, at which intervals are clipped. */
  readonly yMax?: number;
  /** Category names for x = 0, 1, 2 and so on. */
  readonly labels?: readonly string[];
  /** Both axes are logarithmic. All values must be positive. */
  readonly isLogLog?: boolean;
  /** The x axis stays linear, however wide its range is. */
  readonly isLinear?: boolean;
  /** The points are not joined. */
  readonly isScatter?: boolean;
  /** The legend's name for the dashed lines. */
  readonly fitName?: string | undefined;
}

/** Plot widths for desktop and phone. The font size is the same in both. */
export const widths = { wide: 640, narrow: 360 };
/** A palette that colour-blind readers can distinguish (Okabe and Ito 2008). */
export const colours = ['#0072b2', '#d55e00', '#009e73', '#cc79a7', '#56b4e9', '#e69f00', '#555555'];
/** A circle, square, diamond and triangle, relative to their centre. */
const markers = [
  'm-3.5 0a3.5 3.5 0 1 0 7 0a3.5 3.5 0 1 0-7 0',
  'm-3.2-3.2h6.4v6.4h-6.4z',
  'm0-4.6l4.6 4.6l-4.6 4.6l-4.6-4.6z',
  'm0-4.4l4.2 7.4h-8.4z',
];
/** A line with more points is drawn as a curve. */
const markersMax = 40;
/** More bands than this would hide each other. */
const bandsMax = 3;
/** The x axis is logarithmic if its largest value is this many times the smallest. */
const logRatioMin = 30;
/** The least share of a plot's width between its first and last point. */
const axisShare = 0.62;
const dashes = 'stroke-dasharray="6 4"';
const legendSizes = { char: 6.6, row: 18, key: 44, margin: 12 };

/** Returns a complete SVG document. More than seven lines are split into panels with equal axes. */
export function drawPlot(given: PlotInit, width = widths.wide): string {
  const { init, zeroAt } = placeZero(given);
  const points = init.lines.flatMap(({ points, samples = [], traces = [], fit = [] }) =>
    [points, samples, fit, ...traces].flat(),
  );
  const { isLogLog = false } = init;
  const [lowest = 0] = extent(points, ({ y, low = y }) => (isLogLog && low > 0 ? low : y));
  const linearMin = lowest < 0 ? Number.NEGATIVE_INFINITY : 0;
  const yMin = isLogLog ? lowest : linearMin;
  const clip = (y: number) => Math.min(init.yMax ?? Number.POSITIVE_INFINITY, Math.max(yMin, y));
  const [min = 0, max = 1] = extent([
    isLogLog ? lowest : 0,
    ...points.flatMap(({ y, low = y, high = y }) => [y, clip(low), clip(high)]),
  ]);
  const frame = {
    title: init.title,
    description: `${init.yName} by ${init.xName}`,
    x: labelScale(chooseXAxis(init, width, zeroAt), zeroAt === undefined ? '' : ' after 0'),
    y: labelScale(numberAxis(init.yName, { min, max, isLog: isLogLog }, 5)),
    width,
    isCaptioned: true,
  };
  const [first, ...more] = splitLines(init.lines).map((lines) => {
    const panel = { ...init, lines };
    const legend = drawLegend(panel, width);
    const draw = (scale: Scale) =>
      [...lines.map((_, index) => drawLine(panel, index, scale, clip)), legend.svg].join('\n');
    return { ...frame, footerHeight: legend.height, draw };
  });
  return renderChart(first!, ...more);
}

/** Splits the lines by `panel`, or else evenly, so that each line of a panel has its own colour. */
function splitLines(lines: readonly PlotLine[]): readonly (readonly PlotLine[])[] {
  const groups = [...Map.groupBy(lines, ({ panel }) => panel).values()];
  if (lines.length > colours.length && groups.length > 1 && groups.length < lines.length) {
    return groups.flatMap(splitLines);
  }
  const count = Math.max(1, Math.ceil(lines.length / colours.length));
  const startOf = (panel: number) => Math.ceil((panel * lines.length) / count);
  return Array.from({ length: count }, (_, panel) => lines.slice(startOf(panel), startOf(panel + 1)));
}

function labelScale(axis: Axis, more = ''): Axis {
  return axis.isLog ? { ...axis, label: `${axis.label}, log scale${more}` } : axis;
}

/** A control value of 0 beside values that need a logarithmic axis is drawn at `zeroAt`, to the left of them. */
function placeZero(init: PlotInit): { readonly init: PlotInit; readonly zeroAt?: number } {
  const [first, least = 1, ...rest] = listXs(init.lines);
  const ratio = (rest.at(-1) ?? least) / least;
  if (
    first !== 0 ||
    ratio < logRatioMin ||
    init.isLinear ||
    init.labels ||
    init.isScatter ||
    init.lines.some(isCurve)
  ) {
    return { init };
  }
  const zeroAt = least / ratio ** 0.2;
  const move = (points: readonly PlotPoint[] = []) =>
    points.map((point) => ({ ...point, x: point.x || zeroAt }));
  const lines = init.lines.map((line) => ({
    ...line,
    points: move(line.points),
    samples: move(line.samples),
    ...(line.fit && { fit: move(line.fit) }),
  }));
  return { init: { ...init, lines }, zeroAt };
}

function listXs(lines: readonly PlotLine[]): number[] {
  return [...new Set(lines.flatMap(({ points }) => points.map(({ x }) => x)))].sort((a, b) => a - b);
}

function isCurve(line: PlotLine): boolean {
  return line.isCurve === true || line.points.length > markersMax;
}

/** Curves get round ticks. Points get ticks at their values, and a margin. */
function chooseXAxis(
  { xName: label, lines, labels, isLogLog, isLinear, isScatter }: PlotInit,
  width: number,
  zeroAt?: number,
): Axis {
  const xs = listXs(lines);
  const min = xs[0] ?? 0;
  const max = xs.at(-1) ?? min;
  if (lines.every(isCurve)) return numberAxis(label, { min, max, isLog: isLogLog === true }, width / 100);
  if (isScatter && !isLogLog) {
    return numberAxis(label, { min: Math.min(0, min), max: max + 0.05 * Math.abs(max) }, width / 100);
  }
  const spansWideRange = max / min >= logRatioMin;
  const allowsLog = labels === undefined && !isLinear && min > 0 && max > min;
  const isLog = allowsLog && (isLogLog === true || spansWideRange);
  const margin = isLog ? (max / min) ** 0.08 : 0.08 * (max - min || 1);
  const shareAt = (x: number) => (isLog ? Math.log(x / min) / Math.log(max / min) : (x - min) / (max - min));
  const ticks: { at: number; text: string }[] = [];
  for (const at of xs.filter((_, i) => i % Math.ceil(xs.length / 8) === 0)) {
    const tickValue = at === zeroAt ? 0 : Number(at.toPrecision(4));
    const text = labels?.[at] ?? String(tickValue);
    const last = ticks.at(-1);
    const gap = last && (shareAt(at) - shareAt(last.at)) * axisShare * width;
    // A tick's number is left out if it would touch the previous number.
    if (labels || !last || gap! > ((text.length + last.text.length) / 2 + 1) * legendSizes.char) {
      ticks.push({ at, text });
    }
  }
  return {
    label,
    isLog,
    ticks,
    min: isLog ? min / margin : min - margin,
    max: isLog ? max * margin : max + margin,
  };
}

function drawLine(
  { lines, labels, isScatter, isLogLog }: PlotInit,
  index: number,
  scale: Scale,
  clip: (y: number) => number,
): string {
  const line = lines[index]!;
  const { points, samples = [], traces = [], fit } = line;
  const { colour, stroke, mark } = styleOf(index);
  // Within a category, points stand side by side, so that no interval hides another.
  // On a numeric axis, a shifted point would show a wrong value.
  const isSpread = labels !== undefined && !isCurve(line);
  const shift = isSpread ? (index - (lines.length - 1) / 2) * Math.min(6, 36 / lines.length) : 0;
  const at = (x: number, y: number) => `${n(scale.x(x) + shift)},${n(scale.y(y))}`;
  const join = (some: readonly PlotPoint[], style: string) =>
    `<polyline points="${some.map(({ x, y }) => at(x, y)).join(' ')}" fill="none" ${style}/>`;
  const singles = [
    ...traces.map((trace) => join(trace, `stroke="${colour}" opacity="0.3"`)),
    // Dots are spread sideways by the golden ratio, so that equal values stay visible.
    ...samples.map(
      ({ x, y }, i) =>
        `<circle cx="${n(scale.x(x) + shift + (isSpread ? 16 : 0) * (((i * 0.618) % 1) - 0.5))}" cy="${n(scale.y(y))}" r="2" fill="${colour}" opacity="0.35"/>`,
    ),
  ].join('\n');
  const path = fit === undefined ? join(points, stroke) : join(fit, `stroke="${colour}" ${dashes}`);
  if (isCurve(line) && lines.length <= bandsMax) {
    const upper = points.map(({ x, y, high = y }) => at(x, clip(high)));
    const lower = points.map(({ x, y, low = y }) => at(x, clip(low))).reverse();
    return `<polygon points="${[...upper, ...lower].join(' ')}" fill="${colour}" opacity="0.15"/>\n${singles}\n${path}`;
  }
  // Many curves take turns to show a point with its interval.
  const every = Math.max(lines.length, Math.ceil(points.length / 5));
  const shown = points.filter((_, i) => !isCurve(line) || (points.length - 1 - i) % every === index);
  const marks = shown.map(({ x, y, low = y, high = y, isCensored }) => {
    const isClipped = isLogLog === true && low <= 0;
    const end = isClipped ? `${n(scale.x(x))},${scale.bottom}` : at(x, clip(low));
    const top = at(x, clip(high));
    const caps = (isClipped ? [top] : [end, top]).map((position) => `M${position}m-5 0h10`).join('');
    return [
      `<path d="M${end}L${top}" stroke="${colour}" stroke-width="1.5"/>`,
      low < high ? `<path class="caps" d="${caps}" stroke="${colour}" stroke-width="1.5"/>` : '',
      mark(at(x, y)),
      isCensored ? drawArrow(at(x, y), colour) : '',
      isClipped ? drawClipMark(end, colour) : '',
    ].join('');
  });
  return [singles, fit !== undefined || (labels === undefined && !isScatter) ? path : '', ...marks].join(
    '\n',
  );
}

function drawArrow(at: string, colour: string): string {
  return `<path class="censored" d="M${at}v-14m-4 5l4-5l4 5" fill="none" stroke="${colour}" stroke-width="2"/>`;
}

/** An arrow that points down, for an interval that a logarithmic axis cannot show in full. */
function drawClipMark(at: string, colour: string): string {
  return `<path class="clipped" d="M${at}m0-14v14m-4-5l4 5l4-5" fill="none" stroke="${colour}"/>`;
}

function drawDashes(at: string, colour: string): string {
  return `<path class="dashed" d="M${at}m-12-7h24" stroke="${colour}" ${dashes}/>`;
}

/** Uses as many columns as the longest name allows, and wraps names that do not fit. */
function drawLegend({ lines, isLogLog, fitName }: PlotInit, width: number): { svg: string; height: number } {
  const { char, row, key, margin } = legendSizes;
  const available = width - 2 * margin;
  const needsNoLegend = lines.length < 2 && (lines[0]?.fit === undefined || fitName !== undefined);
  const names = needsNoLegend
    ? []
    : lines.map(({ name }) => wrapText(name, Math.floor((available - key) / char)));
  const entryHeight = row * Math.max(0, ...names.map(({ length }) => length));
  const longest = Math.max(0, ...names.flat().map(({ length }) => length));
  const columnCount = Math.max(1, Math.floor(available / (longest * char + key)));
  const hasMarkers = !lines.every(isCurve) || lines.length > bandsMax;
  const entries = names.map((name, i) => {
    const { stroke, mark } = styleOf(i);
    const isJoined = fitName === undefined || lines[i]!.fit === undefined || !hasMarkers;
    const x = margin + ((i % columnCount) * available) / columnCount;
    const y = chartHeight + 8 + Math.floor(i / columnCount) * entryHeight;
    const texts = name.map((words, at) => drawText(x + 30, y + 4 + 14 * at, words));
    const sample = isJoined ? `<path d="M${n(x)},${y}h24" ${stroke}/>` : '';
    return `${sample}${hasMarkers ? mark(`${n(x + 12)},${y}`) : ''}${texts.join('')}`;
  });
  const height = Math.ceil(names.length / columnCount) * entryHeight;
  const points = lines.flatMap((line) => line.points);
  const keys = [
    { isUsed: fitName !== undefined, draw: drawDashes, text: fitName ?? '' },
    {
      isUsed: points.some(({ isCensored }) => isCensored),
      draw: drawArrow,
      text: 'lower bound: some runs ended too early (censored)',
    },
    {
      isUsed: isLogLog === true && points.some(({ y, low = y }) => low <= 0),
      draw: drawClipMark,
      text: 'the interval continues below the axis',
    },
  ].filter(({ isUsed }) => isUsed);
  const notes = keys.flatMap(({ draw, text }, i) => {
    const y = chartHeight + height + 15 + i * (row + 4);
    return [draw(`${margin + 12},${y}`, '#555555'), drawText(margin + 30, y - 3, text)];
  });
  return { svg: [...entries, ...notes].join('\n'), height: height + keys.length * (row + 4) };
}

function styleOf(index: number) {
  const colour = colours[index]!;
  return {
    colour,
    stroke: `stroke="${colour}" stroke-width="2" stroke-dasharray="none"`,
    mark: (at: string) => `<path d="M${at}${markers[index % markers.length]}" fill="${colour}"/>`,
  };
}
