import { expect, test } from 'vitest';
import type { Did } from '../../../protocol/brand.ts';
import { type Entry, type SwarmTerms, SwarmView } from '../client/index.ts';
import { describeTask, type EditTask } from './describe-task.ts';

test('the prompt names each idea once, and offers only the diffs of gains that no merge has tried', () => {
  const originOf = (id: string) => ({ id, at: 0, author: id as Did, node: id });
  const terms = { goal: 'minimize', title: 'faster', start: 0, startScore: 100 } as SwarmTerms;
  const view = new SwarmView(terms, originOf('start'));
  function add(idea: string, score: number, parents = [view.start.id]) {
    const entry = { kind: 'attempt', idea, score, parents, diff: `+${idea}`, isMerge: parents.length > 1 };
    view.add(entry as Entry, originOf(idea));
    return view.find(idea)!;
  }
  const parent = add('cache', 80);
  add('inline', 90);
  add('merge of inline', 80, ['cache', 'inline']);
  add('skip', 77, ['cache']);
  add('sort', 85, ['cache']);
  const protect = ['bench.py', ...Array.from({ length: 90 }, (_, at) => `tests/test_${at}.py`)];
  const task = { swarm: { view }, terms: { tests: [] }, protect, parent, trails: new Map() };
  const blocks = describeTask({ ...task, best: [parent], related: view.attempts } as unknown as EditTask);
  const textsOf = (start: string) =>
    blocks.flatMap((block) => (typeof block !== 'string' && block.label.startsWith(start) ? block.text : []));
  expect(textsOf('earlier attempts')[0]!.split(' \n')).toEqual([
    '- cache [from 100.00 to 80.000, in your files]',
    '- inline [from 100.00 to 90.000, an unconfirmed gain, not in your files]',
    '- skip [from 80.000 to 77.000, an unconfirmed gain, not in your files]',
    '- sort [from 80.000 to 85.000, no gain] ',
  ]);
  expect(textsOf('a change')).toEqual(['skip\n+skip']);
  expect(textsOf('files that')).toEqual(['bench.py, 90 files in tests/']);
});
