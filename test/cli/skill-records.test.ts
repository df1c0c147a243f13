/** The table of rated skills in `ampmesh status` and `ampmesh agents`. */
import { expect, test, vi } from 'vitest';
import { printSkillRecords } from '../../cli/inspect/skill-records.ts';

const record = {
  kind: 'skill',
  name: 'draft',
  environment: '',
  agent: 'did:key:a',
  agentName: 'writer',
  quality: 0.756,
  ratingCount: 9,
} as const;

function show(...args: Parameters<typeof printSkillRecords>): string {
  using write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  printSkillRecords(...args);
  return write.mock.calls.map(([text]) => text).join('');
}

test('a record shows its agent, its rounded percentage and its number of ratings', () => {
  expect(show([record])).toMatch(/draft\W+writer\W+76 %\W+9\W+$/);
});

test('a cut list states the whole count, and an empty one prints nothing', () => {
  expect(show([record], 42)).toContain('42');
  expect(show()).toBe('');
});
