/**
 * The frame of every SVG chart: scales, axes, grid, titles and a description for screen readers. Charts need no script
 * or external font, and equal data gives equal bytes.
 */
import { scaleLinear, scaleLog } from 'd3-scale';

export interface Axis {
  readonly label: string;
  readonly min: number;
  readonly max: number;
  readonly isLog?: boolean;
  readonly ticks: readonly { readonly at: number; readonly text: string }[];
}

export interface Chart {
  readonly title: string;
  /** One sentence for screen readers. */
  readonly description: string;
  readonly x: Axis;
  readonly y: Axis;
  /** In pixels. @default 720 */
  readonly width?: number;
  /** Omits the visible title, for a chart that has a caption. */
  readonly isCaptioned?: boolean;
  /** Pixels to keep free below the chart, for a legend. */
  readonly footerHeight?: number;
  /** Returns the SVG elements of the data. */
  readonly draw: (scale: Scale) => string;
}

export interface Scale {
  readonly x: (value: number) => number;
  readonly y: (value: number) => number;
  readonly bottom: number;
}

export const palette = { main: '#2563a8', accent: '#c2410c', grid: '#e2e6ea', faint: '#57606a' };
const defaultWidth = 720;
/** Without the footer. */
export const chartHeight = 380;
/** Characters per line of the vertical axis title, at the normal font size. */
const sideCharsMax = 46;
/** In pixels, at the normal font size. The margins have room for two lines of an axis title, and grow up to four. */
const titleSizes = { font: 12, char: 6.5, row: 14, free: 28, max: 56 };
/** The longest text of one SVG element. */
const textCharsMax = 90;

export function scaleOf({ min, max, isLog }: Omit<Axis, 'label' | 'ticks'>, from: number, to: number) {
  return (isLog === true ? scaleLog<number>() : scaleLinear<number>()).domain([min, max]).range([from, to]);
}

/** Returns a complete SVG document, which can also be embedded in HTML. Further charts become panels below the first. */
export function renderChart(chart: Chart, ...more: readonly Chart[]): string {
  const { width = defaultWidth } = chart;
  let height = 0;
  const panels = [chart, ...more].map((panel) => {
    const top = height;
    height += chartHeight + (panel.footerHeight ?? 0);
    return top === 0 ? drawPanel(panel) : `<g transform="translate(0 ${top})">\n${drawPanel(panel)}\n</g>`;
  });
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" height="${height}" role="img" font-family="system-ui, sans-serif" font-size="12">`,
    `<title>${escapeXml(chart.title)}</title><desc>${escapeXml(chart.description)}</desc>`,
    `<rect width="${width}" height="${height}" fill="#fff"/>`,
    ...panels,
    '</svg>\n',
  ].join('\n');
}

function drawPanel(chart: Chart): string {
  const { width = defaultWidth, isCaptioned = false } = chart;
  const yTitle = fitTitle(chart.y.label, sideCharsMax);
  const left = 78 + yTitle.extraMargin;
  const right = width - 24;
  const xTitle = fitTitle(chart.x.label, (right - left + 48) / titleSizes.char);
  const top = isCaptioned ? 20 : 44;
  const bottom = chartHeight - 62 - xTitle.extraMargin;
  const scale: Scale = { x: scaleOf(chart.x, left, right), y: scaleOf(chart.y, bottom, top), bottom };
  const centred = `text-anchor="middle" fill="${palette.faint}"`;
  return [
    isCaptioned ? '' : drawText(left, 24, chart.title, 'font-size="15" font-weight="600"'),
    ...chart.y.ticks.map(
      ({ at, text }) =>
        `<path d="M${left} ${n(scale.y(at))}H${right}" stroke="${palette.grid}"/>${drawText(left - 8, scale.y(at) + 4, text, `text-anchor="end" fill="${palette.faint}"`)}`,
    ),
    ...chart.x.ticks.map(
      ({ at, text }) =>
        `<path d="M${n(scale.x(at))} ${bottom}v5" stroke="${palette.faint}"/>${drawText(scale.x(at), bottom + 19, text, centred)}`,
    ),
    chart.draw(scale),
    `<path d="M${left} ${top}V${bottom}H${right}" fill="none" stroke="${palette.faint}"/>`,
    ...xTitle.lines.map((line, i, { length }) =>
      drawText(
        (left + right) / 2,
        chartHeight - 10 - xTitle.row * (length - 1 - i),
        line,
        centred + xTitle.style,
      ),
    ),
    ...yTitle.lines.map((line, i) =>
      drawText(
        0,
        0,
        line,
        `transform="translate(${n(14 + yTitle.row * i)} ${n((top + bottom) / 2)}) rotate(-90)" ${centred}${yTitle.style}`,
      ),
    ),
  ].join('\n');
}

/** Wraps an axis title, and shrinks its font until all lines fit in the margin. */
function fitTitle(text: string, charsMax: number) {
  const { font, row, free, max } = titleSizes;
  const wrapAt = (zoom: number) =>
    wrapText(text, Math.max(1, Math.min(textCharsMax, Math.floor(charsMax / zoom))));
  let zoom = 1;
  while (wrapAt(zoom).length * row * zoom > max) zoom *= 0.9;
  const lines = wrapAt(zoom);
  return {
    lines,
    row: row * zoom,
    extraMargin: Math.max(0, Math.ceil(lines.length * row * zoom) - free),
    style: zoom === 1 ? '' : ` font-size="${n(font * zoom)}"`,
  };
}

export function drawText(x: number, y: number, content: string, attributes = ''): string {
  return `<text x="${n(x)}" y="${n(y)}" ${attributes}>${escapeXml(content)}</text>`;
}

/** Breaks a text at spaces into lines of at most `charsMax` characters. A longer word is split. */
export function wrapText(text: string, charsMax: number): readonly string[] {
  return text.match(new RegExp(`\\S.{0,${charsMax - 1}}(?= |$)|\\S{1,${charsMax}}`, 'gu')) ?? [''];
}

/** Formats a coordinate with at most two decimals. */
export function n(value: number): string {
  return String(Math.round(value * 100) / 100);
}

/** Formats a value with four significant digits. */
export function showNumber(value: number): string {
  return String(Number(value.toPrecision(4)));
}

export function escapeHtml(text: string): string {
  return text.replace(/&/g, '&amp;').replace(/</g, '&lt;').replace(/>/g, '&gt;').replace(/"/g, '&quot;');
}

/** Escapes a title or label, removes control characters and cuts it at 90 characters. */
export function escapeXml(raw: string): string {
  const cut = [...raw.replace(/[\p{Cc}\ufffe\uffff]/gu, ' ').toWellFormed()];
  return escapeHtml(cut.length > textCharsMax ? `${cut.slice(0, textCharsMax - 1).join('')}…` : cut.join(''));
}

/** An axis with about `wanted` round ticks that covers the range. A logarithmic axis needs positive values. */
export function numberAxis(label: string, range: Omit<Axis, 'label' | 'ticks'>, wanted = 6): Axis {
  const { min, isLog = false } = range;
  const max = range.max > min ? range.max : min + (Math.abs(min) || 1);
  const scale = isLog
    ? scaleOf({ min: min / 1.2, max: max * 1.2, isLog }, 0, 1)
    : scaleOf({ min, max }, 0, 1).nice(wanted);
  const [low, high] = scale.domain() as [number, number];
  let specifier = '~f';
  if (Math.max(high, -low) >= 1e4 && !isLog) specifier = '~s';
  else if (isLog) specifier = ',~g';

  const format = scale.tickFormat(wanted, specifier);
  const ticks = scale.ticks(wanted).map((at) => ({ at, text: at === 0 ? '0' : format(at) }));
  return { label, min: low, max: high, isLog, ticks };
}

/** Characters that fit below a chart. */
const axisChars = 95;

/** An axis of categories at 0, 1, 2 and so on. At most `shown` of them get a label, evenly spaced. */
export function nameAxis(label: string, names: readonly string[], shown = 12): Axis {
  const days = names.map((name) => name.replace(/^week of /, ''));
  // A truncated date is useless, so show fewer labels in full.
  const isDates = days.every((day) => /^\d{4}(?:-\d\d){2}/.test(day));
  const fitting = isDates ? Math.min(shown, Math.floor(axisChars / (days[0]!.length + 1))) : shown;
  const stride = Math.max(1, Math.ceil(names.length / fitting));
  const ticks = days.flatMap((name, at) =>
    at % stride === 0 ? [{ at, text: shorten(name, stride === 1 ? names.length : fitting) }] : [],
  );
  return { label, min: -0.5, max: names.length - 0.5, ticks };
}

function shorten(name: string, count: number): string {
  const capacity = Math.max(6, Math.floor(axisChars / Math.max(1, count)));
  const chars = [...name];
  return chars.length > capacity ? `${chars.slice(0, capacity - 1).join('')}…` : name;
}
