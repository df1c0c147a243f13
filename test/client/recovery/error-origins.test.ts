/** Where an error arose, and against whom it counts. `python/tests/test_recovery.py` has the same cases. */

import { expect, test } from 'vitest';
import { markProviderFailure } from '../../../client/define/llm/provider-failure.ts';
import { type AmpError, defineAgent, defineSkill, type Self } from '../../../client.ts';
import { isOutage, originOf } from '../../../protocol/calls/index.ts';
import { testMesh } from '../../../testing/index.ts';

const inner = defineSkill({ name: 'inner', description: 'Does the inner work' });
const outer = defineSkill({ name: 'outer', description: 'Does the outer work' });

function llm({ prompt }: { readonly prompt: string }): string {
  if (prompt === 'down') throw new Error('the provider is down');
  return 'a reply';
}

async function work(kind: string, self: Self): Promise<string> {
  if (kind === 'bug') throw new Error('a bug');
  if (kind === 'wrapped') {
    await self.llm('down').catch((cause) => Promise.reject(new Error('no reply', { cause })));
  }
  await self.llm(kind);
  return self.llm(kind);
}

const relay = (kind: string, self: Self) =>
  self.call(inner, kind, kind === 'own budget' ? { budget: { calls: 1 } } : {});

test('an error has its origin on every hop, and counts only against those whose fault it may be', () =>
  testMesh({ nodes: 1, llm }, async (mesh) => {
    const agents = await mesh.start(
      defineAgent({ name: 'relay', skills: [outer.handle(relay)] }),
      defineAgent({ name: 'worker', skills: [inner.handle(work)] }),
    );
    const count = () =>
      agents.flatMap(({ agent }) =>
        agent.work.report().flatMap(({ failed, external = 0 }) => [failed - external, external]),
      );
    await mesh.user.call(outer, 'fine');

    /** Returns the origin, and for the relay and the worker their new own and external failures. */
    async function play(kind: string, options = {}) {
      const before = count();
      const origin = await mesh.user.call(outer, kind, options).catch(({ facts }: AmpError) => facts.origin);
      return [origin, ...count().map((now, at) => now - before[at]!)];
    }
    const budget = { calls: 1 };

    expect(await play('bug')).toEqual(['nested', 1, 0, 1, 0]);
    expect(await play('down')).toEqual(['llm', 0, 1, 0, 1]);
    expect(await play('wrapped')).toEqual(['llm', 0, 1, 0, 1]);
    expect(await play('fine', { budget })).toEqual(['budget', 0, 0, 0, 0]);
    expect(await play('fine', { budget, durable: true })).toEqual(['budget', 0, 0, 0, 0]);
    expect(await play('own budget')).toEqual([undefined, 1, 0, 0, 0]);
  }));

test('callers avoid a replica whose provider is down, and none because their budgets have run out', () =>
  testMesh({ nodes: 1, llm }, async (mesh) => {
    const worker = (name: string, prompt: string) =>
      defineAgent({ name, skills: [inner.handle((_, self) => work(prompt, self).then(() => name))] });
    await mesh.start(worker('sound', 'fine'), worker('cut-off', 'down'));
    for (let count = 0; count < 12; count++) {
      await expect(mesh.user.call(inner, '', { to: 'sound', budget: { calls: 1 } })).rejects.toThrow();
    }

    const ends = [];
    for (let count = 0; count < 30; count++) {
      ends.push(await mesh.user.call(inner, '').catch(() => 'failed'));
      await mesh.sleep(500);
    }
    expect(ends.slice(-10)).toEqual(Array(10).fill('sound'));
  }));

const withFields = (fields: object) => Object.assign(new Error('failed'), fields);

test.for([
  ['a status of 503', withFields({ status: 503 }), 'llm'],
  ['a wrong key', withFields({ statusCode: 401 }), 'llm'],
  [
    'a refused connection',
    new TypeError('fetch failed', { cause: withFields({ code: 'ECONNREFUSED' }) }),
    'llm',
  ],
  ['a prompt that is too long', withFields({ status: 400 }), undefined],
  ['an assertion', new Error('too short'), undefined],
] as const)('in `think`, %s is the provider’s failure or not', ([, error, origin]) => {
  markProviderFailure(error, true);
  expect([originOf(error), isOutage(error)]).toEqual([origin, origin === 'llm']);
});
