/** The query `beliefs`, and subscriptions to beliefs. */
import { expect, test } from 'vitest';
import { GraphView } from '../../../crdt/graph/index.ts';
import type { EntryChange } from '../../../crdt/index.ts';
import { askMemory } from '../../../node/runtime/graph/memory-answers.ts';
import { graphSubscriptionSchema } from '../../../node/runtime/graph/memory-queries.ts';
import { standInDid } from '../../../sim/discovery/stand-ins.ts';
import { idOf } from '../../harness/lone-core.ts';
import { partial } from '../../harness/partial.ts';

/** Each topic is a subject and a predicate. Another agent makes each claim. */
function viewOf(...topics: readonly string[]): GraphView {
  const claims = topics.map((topic, at) => {
    const [subject, predicate] = topic.split(' ');
    return partial<EntryChange>({
      author: standInDid(at),
      key: 'e/c',
      value: { type: 'fact', text: topic, subject, predicate, value: 1 },
      mark: { epoch: 'e', seq: 1, at: at + 1, members: '' },
    });
  });

  const view = new GraphView();
  view.apply(claims);
  return view;
}

function ask(filter: object, limit = 10) {
  const space = {
    graph: { view: viewOf('web state', 'db state', 'db state', 'db owner') },
    viewAt: () => ({ view: viewOf('mail state'), select: () => [], isCut: true }),
  };
  const { items, explain } = askMemory(partial(space), partial({ what: 'beliefs', filter, limit }));
  return { topics: items.map(Object).map(({ subject, predicate }) => `${subject} ${predicate}`), explain };
}

test.for([
  [{}, ['db owner', 'db state', 'web state']],
  [{ subject: 'db' }, ['db owner', 'db state']],
  [{ predicate: 'state' }, ['db state', 'web state']],
  [{ subject: 'db', predicate: 'state' }, ['db state']],
  [{ subject: 'web', predicate: 'owner' }, []],
] as const)('the filter %j finds %j', ([filter, topics]) => {
  expect(ask(filter).topics).toEqual(topics);
});

test('the limit counts beliefs, and an answer is cut only if one is missing', () => {
  expect(ask({}, 3).explain).toEqual({ total: 3 });
  expect(ask({}, 2).explain).toEqual({ total: 2, isCut: true });
});

test('an answer about the past uses the earlier view, and is cut if that is', () => {
  expect(ask({ asOfMs: 0 })).toEqual({ topics: ['mail state'], explain: { total: 1, isCut: true } });
});

test.for([
  [{ space: 'commons', by: 'voices', predicate: 'state' }, true],
  [{ space: 'commons', by: 'voices', subject: 'db' }, false],
  [{ space: idOf(1), by: 'voices', predicate: 'state' }, false],
  [{ space: idOf(1) }, true],
] as const)('the subscription %j is valid: %s', ([filter, isValid]) => {
  expect(graphSubscriptionSchema.safeParse({ topic: 'graph', ...filter }).success).toBe(isValid);
});
