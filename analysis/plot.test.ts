import { expect, test } from 'vitest';
import { drawPlot, widths } from './plot.ts';

const listWords = (count: number) => Array.from({ length: count }, (_, i) => `word${i}`).join(' ');

test.each([
  ['20 words', listWords(20)],
  ['60 words', listWords(60)],
  ['one long word', 'w'.repeat(120)],
])('an axis title of %s is shown in full, inside the plot', (_, title) => {
  const lines = [{ name: '', points: [{ x: 1, y: 1 }] }];
  for (const width of Object.values(widths)) {
    for (const axis of ['xName', 'yName']) {
      const svg = drawPlot({ title: '', xName: '', yName: '', [axis]: title, lines }, width);
      const rows = [...svg.matchAll(/<text ([^>]*)>(w[^<]*)</g)];
      expect(rows.map(([, , text]) => text!.replaceAll(' ', '')).join('')).toBe(title.replaceAll(' ', ''));
      for (const [, attributes, text] of rows) {
        const fontSize = Number(/font-size="(.*?)"/.exec(attributes!)?.[1] ?? 12);
        expect(text!.length * fontSize * 0.54).toBeLessThan(axis === 'xName' ? width : 340);
      }
    }
  }
});

/** The interval bars of a plot, as x, lower y and upper y in pixels. */
function findBars(svg: string): number[][] {
  return [...svg.matchAll(/d="M([\d.]+),([\d.]+)L[\d.]+,([\d.]+)"/g)].map((bar) => bar.slice(1).map(Number));
}
const names = { title: '', xName: '', yName: '' };

test('series stand side by side in a category, but at their true position on a numeric axis', () => {
  const lines = ['a', 'b'].map((name) => ({ name, points: [{ x: 0, y: 1 }] }));
  const countPlaces = (more: object) =>
    new Set(findBars(drawPlot({ ...names, lines, ...more })).map(([x]) => x)).size;
  expect([{}, { isScatter: true }, { labels: ['one'] }].map(countPlaces)).toEqual([1, 1, 2]);
});

test('a logarithmic axis covers the intervals, and marks those that reach 0', () => {
  const draw = (low: number) =>
    drawPlot({
      ...names,
      isLogLog: true,
      lines: [
        {
          name: '',
          points: [
            { x: 1, y: 400, low, high: 800 },
            { x: 2, y: 400, low: 200, high: 400 },
          ],
        },
      ],
    });
  const [whole, half] = findBars(draw(50)).map(([, bottom, top]) => bottom! - top!);
  expect(whole! / half!).toBeCloseTo(4, 2);
  expect(draw(50)).not.toContain('clipped');
  expect(draw(0)).toMatch(/class="clipped".*continues below the axis/s);
});

test('a logarithmic axis is labelled, and intervals have caps', () => {
  const draw = (xs: number[], isLinear = false) =>
    drawPlot({
      ...names,
      isLinear,
      xName: 'rate',
      lines: [{ name: '', points: xs.map((x) => ({ x, y: 2, low: 1, high: 3 })) }],
    });
  expect(draw([0.001, 0.8])).toContain('>rate, log scale<');
  const readTicks = (xs: number[]) =>
    [...draw(xs).matchAll(/"middle"[^>]*>([\d.]+)</g)].map(([, text]) => text);
  expect(readTicks([0, 0.005, 0.02, 0.1, 1])).toEqual(['0', '0.005', '0.02', '0.1', '1']);
  expect(draw([0, 0.005, 1])).toContain('log scale after 0');
  expect(readTicks([1, 1.001, 1.002, 2])).toEqual(['1', '2']);
  for (const svg of [draw([1, 2]), draw([0.001, 0.8], true), draw([0, 0.005, 1], true)]) {
    expect(svg).not.toContain('log scale');
  }
  expect(draw([1, 2]).match(/m-5 0h10/g)).toHaveLength(4);
});

test.each([
  [7, [7]],
  [8, [4, 4]],
  [24, [6, 6, 6, 6]],
])('%i lines are drawn in panels of %j, with equal axes', (length, sizes) => {
  const lines = Array.from({ length }, (_, i) => ({
    name: `line ${i}`,
    isCurve: true,
    points: [0, i + 1].map((x) => ({ x, y: x * i })),
  }));
  const panels = drawPlot({ ...names, lines }).split('<g ');
  expect(panels.map((panel) => panel.match(/>line \d+</g)!.length)).toEqual(sizes);
  expect(new Set(panels.map((panel) => panel.match(/>[\d.]+</g)!.join())).size).toBe(1);
});

test('the lines of a grid are split by their panel', () => {
  const lines = [...'abcabcabc'].map((panel) => ({ name: `line ${panel}`, panel, points: [{ x: 1, y: 1 }] }));
  const panels = drawPlot({ ...names, lines }).split('<g ');
  expect(panels.map((panel) => panel.match(/(?<=>line )\w(?=<)/g)!.join(''))).toEqual(['aaa', 'bbb', 'ccc']);
});
