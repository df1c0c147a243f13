import { expect, test } from 'vitest';
import { drawPlot, widths } from './plot.ts';

const listWords = (count: number) => Array.from({ length: count }, (_, i) => `word${i}`).join(' ');

test.each([
  ['20 words', listWords(20)],
  ['60 words', listWords(60)],
  ['one long word', 'w'.repeat(120)],
])('an axis title of %s is shown in full, inside the plot', (_, title) => {
  const lines = [{ name: '', points: [{ x: 1, y: 1 }] }];
  for (const width of Object.values(widths))
    for (const axis of ['xName', 'yName']) {
      const svg = drawPlot({ title: '', xName: '', yName: '', [axis]: title, lines }, width);
      const rows = [...svg.matchAll(/<text ([^>]*)>(w[^<]*)</g)];
      expect(rows.map(([, , text]) => text!.replaceAll(' ', '')).join('')).toBe(title.replaceAll(' ', ''));
      for (const [, attributes, text] of rows) {
        const fontSize = Number(/font-size="(.*?)"/.exec(attributes!)?.[1] ?? 12);
        expect(text!.length * fontSize * 0.54).toBeLessThan(axis === 'xName' ? width : 340);
      }
    }
});
