import { expect, test } from 'vitest';
import { citePassage, passagesPart, quotePassage } from '../../../apps/documents/client/index.ts';
import type { JobFacts } from '../../../apps/jobs/answer/index.ts';
import type { Agent } from '../../../client/connection/index.ts';
import { searchMark } from '../../../protocol/own-marks.ts';
import { partial } from '../../../test/harness/partial.ts';
import { findQuoted } from './find-quoted.ts';

const notice = { file: 'notice.md', text: 'The notice period is three months.', score: 0.9 };
const fee = { file: 'fee.md', text: 'An early end costs a fee.', score: 0.8 };
const lunch = { file: 'lunch.md', text: 'Lunch is served at noon.', score: 0.7 };

const owner = { agent: 'did:key:legal', name: 'legal', isOnline: true, tags: [], guarantees: [] };
const reply = { name: owner.name, score: 0.9, passages: [notice, fee, lunch] };

/** An agent whose mesh has one owner of documents. */
const agent = partial<Agent>({
  did: 'did:key:chat',
  node: 'lab',
  askNode: async () => ({ items: [] }),
  query: async (view: string) => ({
    items: view === 'machines' ? [{ name: 'lab', labels: [], sources: [owner] }] : [],
  }),
  discover: async () => [],
  directory: { read: async () => ({}) },
  calls: { call: async () => ({ [searchMark]: reply }) },
});

async function listSources(
  quoted: readonly (typeof notice)[],
  facts: readonly object[],
  part = passagesPart,
) {
  const contributions = quoted.map((passage) => ({
    meets: [`${part}1`],
    content: quotePassage(passage.text, citePassage({ ...passage, name: owner.name })),
  }));
  const job = partial<JobFacts>({ contributions, view: { team: { facts } } });

  const sources = await findQuoted(agent, partial({ question: 'When can we cancel?' }), job);
  return sources.map(({ file }) => file);
}

test('the sources of an answer are the passages that it quotes', async () => {
  expect(await listSources([notice, fee], [])).toEqual(['notice.md', 'fee.md']);
});

test('a fact of the team comes first and once, and the other quoted passages follow', async () => {
  expect(await listSources([notice, fee], [fee])).toEqual(['fee.md', 'notice.md']);
});

test('an answer that an LLM has written has no quoted sources', async () => {
  expect(await listSources([notice], [fee], 'answer-')).toEqual([]);
});
