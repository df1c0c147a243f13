/** Waiting and showing cost no more than the work. `python/tests/test_bounds.py` does the same. */
import { expect, test, vi } from 'vitest';
import { AmpError, type RunEvent } from '../../../index.ts';
import { listenSkill } from '../../../protocol/calls/index.ts';
import { agent, inMesh, minute, outcome, pause, range, skill } from './rig.ts';

const ask = skill('ask');

test('open questions share one heartbeat, and are not repeated', () =>
  inMesh(
    async (mesh) => {
      const [booker] = await mesh.start(
        agent(
          'booker',
          ask.handle(async (_, self) => `${await self.askUser('Seat?')}`),
        ),
      );
      const onQuestion = () => pause(2 * minute).then(() => '12A');
      const calls = vi.spyOn(booker.agent.calls, 'call');

      const answers = await Promise.all(range(20).map(() => mesh.user.call(ask, '', { onQuestion })));
      expect(new Set(answers)).toEqual(new Set(['12A']));
      expect(calls.mock.calls.filter(([{ skill }]) => skill === listenSkill).length).toBeLessThanOrEqual(
        20 + 25,
      );
    },
    { nodes: 1 },
  ));

test('of many texts of `partial` between two reports, only the last is compared and shown', () =>
  inMesh(
    async (mesh) => {
      const counting = ask.handle((_, __, { partial }) => {
        for (const row of range(1_000)) partial(`Row ${row}`);
        return 'done';
      });
      await mesh.start(agent('counter', counting));

      const events: RunEvent[] = [];
      await mesh.user.call(ask, '', { onEvent: (event) => events.push(event) });
      expect(events.filter(({ type }) => type === 'TEXT_MESSAGE_CONTENT')).toMatchObject([
        { delta: 'Row 999' },
      ]);
    },
    { nodes: 1 },
  ));

test.each([
  { status: 429, timeoutMs: 2 * minute, result: 'ok' },
  { status: 429, timeoutMs: 30_000, result: expect.stringContaining('AMP-') },
  { status: 503, timeoutMs: 2 * minute, result: 'ok' },
  { status: 500, timeoutMs: 2 * minute, result: expect.stringContaining('AMP-1407') },
])('a minute of status $status, with a deadline in $timeoutMs ms', async ({ status, timeoutMs, result }) => {
  let tries = 0;
  function llm(): string {
    if (++tries > 30) return 'ok';
    throw new AmpError('AMP-2704', 'Later.', { status, retryAfterMs: 2_000 });
  }

  await inMesh(
    async (mesh) => {
      await mesh.start(
        agent(
          'writer',
          ask.handle((text, self) => self.llm(text)),
        ),
      );
      expect(await outcome(mesh.user.call(ask, 'Tea?', { timeoutMs }))).toEqual(result);
    },
    { nodes: 1, llm },
  );
});
