/** What an agent reports about refused inputs and states, and what a YAML agent declares about repeats. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { kindOfMember } from '../../../apps/launch/adapters/member-kind.ts';
import { readScalingFile } from '../../../apps/launch/autoscaler/scaling-file.ts';
import { openModelKind } from '../../../apps/launch/yaml/llm-agent-kind.ts';
import { WorkTracker } from '../../../client/work-tracker.ts';
import { defineAgent, defineSkill } from '../../../index.ts';
import { idempotentTag } from '../../../protocol/calls/index.ts';
import { describeFailingSkills, healthWindow } from '../../../protocol/work/work-report.ts';
import { testMesh } from '../../../testing/index.ts';
import { partial } from '../../harness/partial.ts';

afterEach(() => void vi.useRealTimers());

test('three refused inputs make a skill unhealthy, until it succeeds or they are old', () => {
  vi.useFakeTimers();
  const work = new WorkTracker('shop');
  const refuse = () => work.countRefusedInput('buy');
  const isHealthy = () => describeFailingSkills(work.report()) === undefined;

  refuse();
  refuse();
  expect(isHealthy()).toBe(true);
  refuse();
  expect([isHealthy(), work.report()]).toMatchObject([false, [{ refused: 3, failed: 0 }]]);

  vi.advanceTimersByTime(healthWindow.ms);
  expect(isHealthy()).toBe(true);

  for (let count = 0; count < 3; count++) refuse();
  work.begin('skill', 'buy').done();
  expect(isHealthy()).toBe(true);
});

test.for([
  ['cached:1 hang:35', 0],
  ['cached:1 hang:20', 1],
  ['cached:1 wait:35', 1],
  ['cached:1 fail:1', 0],
  ['cached:1 fail:1 ask:1', 0],
] as const)('after the inputs and timeouts %s, %i failures are external', ([calls, externalCount]) =>
  testMesh({ nodes: 1 }, async (mesh) => {
    const pay = defineSkill({ name: 'pay', description: 'Pays a bill' });
    const sell = defineSkill({ name: 'sell', description: 'Sells a part' });
    const paying = pay.handle(async (kind, self) => {
      if (kind === 'fail') throw new Error('maintenance');
      if (kind === 'wait') await self.sleep(99_000);
      return '';
    });
    const selling = sell.handle(async (kind, self) => {
      if (kind === 'hang') await self.sleep(99_000);
      return kind === 'cached' ? '' : self.call(pay, kind);
    });
    const [shop] = await mesh.start(
      defineAgent({ name: 'shop', skills: [selling] }),
      defineAgent({ name: 'bank', skills: [paying] }),
    );

    for (const [kind = '', seconds] of calls.split(' ').map((call) => call.split(':'))) {
      await Promise.allSettled([mesh.user.call(sell, kind, { timeoutMs: 1_000 * Number(seconds) })]);
    }
    await mesh.sleep(1_000);

    const { failed, external = 0 } = shop.agent.work.report()[0]!;
    expect([failed, external]).toEqual([1, externalCount]);
  }),
);

test.for([
  ['0.1:9 99:0.5 99:35', undefined, []],
  ['4:9 2:9 99:3', 4, [3]],
  ['-5:3', 5, [3]],
  ['99:2 99:2 99:2 99:2 99:2 99:2 99:2 99:2 99:2 99:2 99:3', undefined, [2, 2, 2, 2, 2, 2, 2, 2, 2, 3]],
  ['ask:3', undefined, []],
] as const)(
  'the times and timeouts %s give the longest success %s and the stalls %j',
  ([calls, longest, stalls]) =>
    testMesh({ nodes: 1, llm: () => 'Yes.' }, async (mesh) => {
      const sell = defineSkill({ name: 'sell', description: 'Sells a part' });
      // With a negative time, the handler ignores its deadline.
      const selling = sell.handle(async (kind, self) => {
        if (kind === 'ask') await self.llm('May I?');
        const ms = 1_000 * (Number(kind) || 99);
        await (ms < 0 ? mesh.sleep(-ms) : self.sleep(ms));
        return '';
      });
      const [shop] = await mesh.start(defineAgent({ name: 'shop', skills: [selling] }));

      for (const [kind = '', seconds] of calls.split(' ').map((call) => call.split(':'))) {
        await Promise.allSettled([mesh.user.call(sell, kind, { timeoutMs: 1_000 * Number(seconds) })]);
      }
      await mesh.sleep(9_000);

      const { longestMs, stallsMs = [] } = shop.agent.work.report()[0]!;
      const toSeconds = (ms: number) => Math.round(ms / 1_000);
      expect([longestMs && toSeconds(longestMs), stallsMs.map(toSeconds)]).toEqual([longest, stalls]);
    }),
);

test.for([
  ['call hang', 3, 1, [3]],
  ['call hang', 35, 0, []],
  ['slow hang', 9, 1, [7]],
  ['slow hang', 3, 1, []],
  ['call stuck', 35, 1, []],
  ['spawn call hang', 35, 1, []],
  ['fail hang', 35, 1, []],
  ['call pause call pause call pause call hang', 9, 1, []],
  ['llm hang', 35, 0, []],
] as const)(
  'the steps "%s" with a timeout of %i s give %i external failures and the stalls %j',
  ([steps, seconds, externalCount, stalls]) =>
    testMesh({ nodes: 1, llm: () => 'Yes.' }, async (mesh) => {
      const pay = defineSkill({ name: 'pay', description: 'Pays a bill' });
      const sell = defineSkill({ name: 'sell', description: 'Sells a part' });
      const paying = pay.handle(async (kind, self) => {
        if (kind === 'fail') throw new Error('maintenance');
        if (kind !== 'call') await self.sleep(kind === 'slow' ? 1_800 : 99_000);
        return '';
      });
      const selling = sell.handle(async (_, self) => {
        for (const step of steps.split(' ')) {
          if (step === 'hang' || step === 'pause') await self.sleep(step === 'hang' ? 99_000 : 2_000);
          else if (step === 'llm') await self.llm('May I?');
          else if (step === 'spawn') void Promise.allSettled([self.call(pay, 'stuck')]);
          else await Promise.allSettled([self.call(pay, step)]);
        }
        return '';
      });
      const [shop] = await mesh.start(
        defineAgent({ name: 'shop', skills: [selling] }),
        defineAgent({ name: 'bank', skills: [paying] }),
      );

      await Promise.allSettled([mesh.user.call(sell, '', { timeoutMs: 1_000 * seconds })]);
      await mesh.sleep(1_000);

      const { failed, external = 0, stallsMs = [] } = shop.agent.work.report()[0]!;
      const stallsSeconds = stallsMs.map((ms) => Math.round(ms / 1_000));
      expect([failed, external, stallsSeconds]).toEqual([1, externalCount, stalls]);
    }),
);

test('a state is reported from version 2, and stays stored', () => {
  const work = new WorkTracker('shop');
  work.noteState('buy', { name: 'carts' }, true);
  expect(work.report()).toEqual([]);

  for (const isStored of [false, true, false]) work.noteState('buy', { name: 'carts', version: 2 }, isStored);
  expect(work.report()).toMatchObject([{ state: { name: 'carts', version: 2, isStored: true } }]);
});

test.for([true, false])(
  '`idempotent: %s` in a YAML file decides the tag of its agent',
  async (idempotent) => {
    const can = 'Counts words';
    const server = createServer((_, response) => response.writeHead(404).end()).listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    const model = { name: 'tiny', url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1` };
    const thinking = await openModelKind(
      'a.yaml',
      () => undefined,
      JSON.stringify({ can, model, idempotent }),
    );
    const file = readScalingFile('b.yaml', JSON.stringify({ can, run: ['wc'], idempotent }));
    const command = kindOfMember(partial({ name: 'wc' }), [can], {
      threshold: 0,
      isIdempotent: file.idempotent,
    });

    for (const { capabilities } of [thinking, command]) {
      expect(capabilities[0]!.tags).toEqual(idempotent ? [idempotentTag] : undefined);
    }
  },
);
