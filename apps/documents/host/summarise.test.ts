import { expect, test } from 'vitest';
import { summarise } from './summarise.ts';

test.each(['84500', '٨٤٥٠٠', '۸۴۵۰۰', '८४५००'])('a public summary omits the number %s', async (number) => {
  const [topic] = await summarise([{ text: `salary ${number} manager`, vector: [1, 0] }]);
  expect(topic!.words).toContain('salar');
  expect(topic!.words).not.toMatch(/\p{Nd}/u);
});
