import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import type { Did } from '../../../protocol/brand.ts';
import type { Contribution } from '../../../protocol/job/job-view.ts';
import type { JobResult } from '../job/index.ts';
import { composeAnswer, findDeliverable } from './compose-answer.ts';
import { readableText } from './readable.ts';

/** A job that real agents did: `mean` asks for two figures of a column, and a team that writes web applications offered too. */
function recorded(
  name: 'mean' | 'travel',
  change: (part: Contribution) => Partial<Contribution> = () => ({}),
) {
  const file = new URL(`../../../test/data/job-results/${name}.json`, import.meta.url);
  const stored = JSON.parse(readFileSync(file, 'utf8')) as JobResult & { readonly names: [Did, string][] };
  const contributions = stored.view.contributions.map((contribution) => ({
    ...contribution,
    ...change(contribution),
  }));
  const result = { ...stored, names: new Map(stored.names), contributions, deliverable: undefined };
  return { ...result, deliverable: findDeliverable(result) };
}

/** The trip's parts without any references between them. */
function scattered(change: (part: Contribution) => Partial<Contribution> = () => ({})): JobResult {
  return recorded('travel', (contribution) => ({ references: [], ...change(contribution) }));
}

describe('the answer of a job', () => {
  test('the requested mean and median come first, before unrelated contributions', () => {
    const result = recorded('mean');
    const { text, parts } = composeAnswer(result);
    expect(text.split('\n').slice(0, 3).join('\n')).toMatch(
      /mean \| median[\s\S]*amount \| 5 \| 34\.55 \| 20\.5 /,
    );
    expect(parts.filter((part) => part.isInAnswer).map((part) => part.by)).toEqual(['statistics']);
    expect(parts).toHaveLength(result.contributions.length);
    expect(result.deliverable?.authorName).toBe('statistics');
  });

  test('a contribution that combines the others becomes the answer', () => {
    const result = recorded('travel');
    expect(result.deliverable?.authorName).toBe('guide');
    expect(composeAnswer(result).text).toMatch(/^- Day 1[\s\S]*Together about 1725 euros/);
  });

  test('without a combining contribution, all relevant ones are listed under their titles', () => {
    const { text, parts } = composeAnswer(scattered());
    expect(parts.every((part) => part.isInAnswer)).toBe(true);
    for (const part of parts) expect(text).toContain(`## ${part.title}\n\n${part.text}`);
  });

  test.each([
    ['Write requirements for a ferry app, criticise them and estimate the effort.', true],
    ['Write requirements for a ferry app.', false],
  ])('an agent without embeddings is matched by words: %s', (goal, isAskedFor) => {
    const { view, contributions, offers, ...rest } = scattered();
    const said = [
      { content: 'R1: the app sells a ticket.', offer: 'I write requirements', similarity: 0.75 },
      { content: 'R1 names no price.', offer: 'I criticise requirements', similarity: 0.6 },
      { content: '19 days.', offer: 'I estimate the effort in days', similarity: undefined },
    ];
    const { parts } = composeAnswer({
      ...rest,
      view: { ...view, goal },
      contributions: contributions.map((contribution, at) => ({
        ...contribution,
        content: said[at]!.content,
      })),
      offers: contributions.map(({ author }, at) => ({ ...said[at]!, agent: author, confidence: 0.8 })),
    });
    expect(parts.find(({ text }) => text === '19 days.')?.isInAnswer).toBe(isAskedFor);
  });

  test('a requested LLM contribution is always in the answer', () => {
    const result = recorded('travel');
    const offers = result.offers.map((offer, at) => ({
      ...offer,
      isAskedFor: true,
      confidence: at === 0 ? 1 : 0.2,
    }));
    const { text, parts } = composeAnswer({ ...result, offers });
    for (const part of parts) expect(text).toContain(part.text);
  });

  test('duplicate contributions appear once', () => {
    const { text } = composeAnswer(scattered(() => ({ content: 'Fly on Monday.' })));
    expect(text).toBe('Fly on Monday.');
  });

  test('a refusal is listed after real contributions', () => {
    const { parts } = composeAnswer(
      scattered((contribution) =>
        contribution.authorName === 'guide' ? { fault: 'It says that it cannot help.' } : {},
      ),
    );
    expect(parts.at(-1)).toMatchObject({ by: 'guide', isInAnswer: false });
  });

  test('a text of any length is not truncated', () => {
    const long = 'Word by word. '.repeat(30_000);
    const { text } = composeAnswer(
      scattered((contribution) => (contribution.authorName === 'guide' ? { content: long } : {})),
    );
    expect(text).toContain(long.trim());
  });

  test('missing, disputed and outdated parts are reported with their authors', () => {
    const result = scattered();
    const [first] = result.contributions;
    const doubt = {
      id: 'c1',
      author: result.contributions[1]!.author,
      at: 0,
      content: { text: 'That flight is full.' },
      severity: 'must' as const,
      about: [first!.id],
      isOpen: true,
      closedBy: undefined,
    };
    const { open } = composeAnswer({
      ...result,
      view: { ...result.view, concerns: [doubt] },
      unmet: [{ id: 'visa', text: 'A visa', why: 'missing' }],
      openConcerns: ['c1'],
      outdated: [first!.id],
    });
    expect(open[0]).toBe('Missing: A visa (nobody did it).');
    expect(open[1]).toContain(`about what ${first!.authorName} said: `);
    expect(open[1]).toContain('That flight is full.');
    expect(open[2]).toContain(`by ${first!.authorName} was not updated`);
  });
});

describe('formatting an agent’s output for people', () => {
  test('figures come first, records become a table, and keys become words', () => {
    const text = readableText({
      kind: 'prices',
      currency: 'EUR',
      rows: [
        { city: 'Bonn|Köln', medianPrice: 0.1 + 0.2 },
        { city: 'Ulm', medianPrice: 12 },
      ],
      mean_price: 85.39999999999999,
      year: 2024,
    });
    expect(text).toBe(
      [
        '- mean price: 85.4\n- year: 2024\n- currency: EUR',
        '**rows**',
        '| city | median price |\n| --- | ---: |\n| Bonn\\|Köln | 0.3 |\n| Ulm | 12 |',
      ].join('\n\n'),
    );
  });

  test('an empty list does not become a table', () => {
    expect(readableText({ errors: [] })).toBe('**errors**\n\n(none)');
  });

  test('JSON in a text is parsed, and other text is unchanged', () => {
    expect(readableText('```json\n{"answer": "Yes, on Monday."}\n```')).toBe('Yes, on Monday.');
    expect(readableText('Use {braces} as **you** like.')).toBe('Use {braces} as **you** like.');
  });

  test('an embedded file is named instead of printed, and an object with one text field shows that text', () => {
    const page = `<html>${'x '.repeat(400)}</html>`;
    expect(readableText({ 'index.html': page })).toBe('- `index.html`: 813 characters');
    expect(readableText({ image: 'iVBORw0KGgo'.repeat(40) })).toBe('- image: 440 characters');
    expect(readableText({ essay: `First line.\n${'More. '.repeat(99)}` })).toMatch(/^First line\.\nMore\./);
  });
});
