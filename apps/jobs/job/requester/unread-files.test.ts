import { expect, test } from 'vitest';
import { describeReads } from '../../../../protocol/job/offer.ts';
import { findUnread } from './unread-files.ts';

const file = (name: string, digit: string) => ({
  name,
  sha256: digit.repeat(64),
  bytes: 1,
  mediaType: 'image/png',
});
const photo = file('photo.png', 'a');
const table = file('t.csv', 'b');
const reader = describeReads([table]);

test('a file that no offer covers is reported, and the job does not start if it is the only one', () => {
  expect(findUnread([table], [reader])).toBeUndefined();
  expect(findUnread([photo, table], [reader])?.message).toContain(
    'can read photo.png (image/png); the job continues',
  );
  expect(() => findUnread([photo], [reader])).toThrow('nothing was started');
});

test('an agent that does not say what it reads may read anything', () => {
  expect(findUnread([photo], [reader, { reads: undefined }])).toBeUndefined();
  expect(findUnread([photo], [])).toBeUndefined();
});
