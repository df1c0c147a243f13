import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import * as z from 'zod';
import { renderFieldTable } from './field-table.ts';
import { referenceFolder, renderReference } from './index.ts';

test('the reference pages match the source; run "npm run schema" after a change', async () => {
  const stored = readdirSync(referenceFolder).map((name) => [
    name,
    readFileSync(new URL(name, referenceFolder), 'utf8'),
  ]);
  // The folder also holds pages that are not generated.
  const generated = stored.filter(([, text]) => text!.startsWith('<!-- Generated'));
  expect(Object.fromEntries(generated)).toEqual(await renderReference());
});

test('a field table shows defaults, choices and nested fields', () => {
  const schema = z.object({
    id: z.string(),
    retry: z.object({ mode: z.enum(['fast', 'slow']).default('fast') }).optional(),
  });
  expect(
    renderFieldTable(schema, { id: 'An id.', retry: false, 'retry.mode': 'Speed.' }).split('\n').slice(2),
  ).toEqual([
    '| `id` | required | An id. |',
    '| `retry.mode` | `fast` | Speed. The allowed values are `fast`, `slow`. |',
  ]);
});

test('a field without a description fails, and so does a description without a field', () => {
  const schema = z.object({ id: z.string() });
  expect(() => renderFieldTable(schema, {})).toThrow('id');
  expect(() => renderFieldTable(schema, { id: 'An id.', removed: 'Gone.' })).toThrow('removed');
});
