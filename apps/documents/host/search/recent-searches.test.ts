import { expect, test, vi } from 'vitest';
import { PassageIndex } from '../passage-index.ts';
import { RecentSearches } from './recent-searches.ts';
import { type Scored, searchPassages } from './search-passages.ts';

test('a repeated search is made once, but never returns text that was changed or filtered out', async () => {
  const index = new PassageIndex(':memory:');
  const write = (text: string) => index.put('a.md', text, { excerpts: [{ file: 'a.md', text }], unread: [] });
  const recent = new RecentSearches<readonly Scored[]>();
  const embed = vi.fn(async () => undefined);
  const search = async (init = {}) =>
    (await searchPassages(index, 'hotel limit', init, embed, recent)).map(({ text }) => text);
  write('The hotel limit is 110.');
  await search();
  expect(await search({ path: 'other' })).toEqual([]);
  write('The hotel limit is 145.');
  expect(await search()).toEqual(['The hotel limit is 145.']);
  embed.mockClear();
  expect(await search({ limit: 15 })).toEqual(['The hotel limit is 145.']);
  expect(embed).not.toHaveBeenCalled();
});
