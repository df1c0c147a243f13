import { expect, test } from 'vitest';
import { describeShare } from './describe-share.ts';
import { PassageIndex } from './passage-index.ts';

test('a file that could not be read is not counted among the shared files', () => {
  const index = new PassageIndex(':memory:');
  index.put('a.md', '1', { excerpts: [{ file: 'a.md', text: 'A fort.' }], unread: [] });
  index.put('scan.pdf', '1', { excerpts: [], unread: [{ file: 'scan.pdf', reason: 'is a scan' }] });
  expect(describeShare(index.size, index.files(), index.unread())).toBe(
    '1 passage from 1 file; 1 other file could not be read',
  );
  index.close();
});

test('a file that was read in part is counted once', () => {
  expect(describeShare(5, ['a.md', 'b.pdf'], [{ file: 'b.pdf' }])).toBe(
    '5 passages from 2 files, of which 1 could be read only in part',
  );
});
