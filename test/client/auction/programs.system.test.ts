/** What a program that was written for a team can observe of an auction. */
import { beforeEach, expect, test, vi } from 'vitest';
import * as z from 'zod';
import { defineSkill, type Self, type SkillWork } from '../../../client.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { testMesh } from '../../../testing/index.ts';
import { startBareWorker } from './bare-worker.ts';
import { form, frames, gpu, listWinners, render, train, work } from './studio.ts';

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());

const ways = [{}, { onMessage: () => undefined }];

test('a part keeps its id and label when it moves', () =>
  testMesh({ nodes: 2 }, async (mesh) => {
    const seen: Record<string, unknown>[] = [];
    const skills = [
      render.handle((_, self, own) => {
        const { id, skills: labels, fencing, caller } = own;
        seen.push({
          id,
          labels,
          fencing,
          name: caller.name,
          coalition: fieldsOf(own).coalition,
        });
        if (self.name === 'broken') throw new Error('Out of memory');
        return 'done';
      }),
    ];
    await mesh.start(gpu('broken', { skills, onBid: () => 0.9 }), gpu('sound', { skills }));

    expect(await listWinners(mesh.user, frames(1, 0))).toEqual(['sound']);
    expect(seen[0]).toMatchObject({
      labels: ['Renders a frame of a film (p0) [skill:render]'],
      coalition: expect.any(String),
      fencing: 1,
      name: 'test-user',
    });
    expect(seen[1]).toEqual({ ...seen[0], fencing: 2 });
  }));

/** Posts its name, and returns the names of both members once it has seen the other's. */
async function exchange(self: Self, { space }: SkillWork): Promise<string> {
  await space!.post({ type: 'proposal', content: self.name });
  const read = () => space!.entries().flatMap((entry) => (entry.type === 'proposal' ? entry.content : []));
  while (read().length < 2) await self.sleep(100);
  return read().sort().join();
}

test.each(ways)('the winners share one space: %o', (way) =>
  testMesh(async (mesh) => {
    await mesh.startOn(1, gpu('ash', { skills: [render.handle((_, self, own) => exchange(self, own))] }));
    await mesh.startOn(
      2,
      gpu('elm', { ...way, skills: [train.handle((_, self, own) => exchange(self, own))] }),
    );

    const { results } = await form(mesh.user, [render.with(''), train.with('')]);
    expect(results).toEqual({ p0: 'ash,elm', p1: 'ash,elm' });
  }),
);

test('a handler that names the space starts as its member, in each of its parts', () =>
  testMesh({ nodes: 2 }, async (mesh) => {
    const skills = [render.handle((_, self, { space }) => String(space!.members().includes(self.did)))];
    await mesh.startOn(1, gpu('ash', { skills }));
    expect((await form(mesh.user, frames(2, 0))).results).toEqual({ p0: 'true', p1: 'true' });
  }));

test.each(ways)('a part forms a nested team from its budget: %o', (way) =>
  testMesh({ nodes: 2 }, async (mesh) => {
    const nest = render.handle(async (_, __, own) => {
      const budget = { tokens: 1_000, timeMs: 10_000 };
      const { outcome } = await own.form!({
        goal: '0',
        skills: ['[skill:train]'],
        to: [trainer.did],
        budget,
      });
      return outcome.kind;
    });
    const [trainer] = await mesh.start(gpu('trainer', { skills: [train.handle(work)] }));
    await mesh.start(gpu('ash', { ...way, skills: [nest] }));
    expect((await form(mesh.user, frames(1, 0))).results).toEqual({ p0: 'result' });
  }),
);

test('`onMessage` sees the call for bids and the award, and a loser only the call for bids', () =>
  testMesh({ nodes: 2 }, async (mesh) => {
    const seen = { winner: new Set<string>(), loser: new Set<string>() };
    const define = (name: keyof typeof seen, bid: number) =>
      gpu(name, { onBid: () => bid, onMessage: ({ type }) => seen[name].add(type) });
    await mesh.startOn(1, define('winner', 0.9), define('loser', 0.5));

    await form(mesh.user, frames(1, 100));
    await mesh.sleep(1_000);
    expect(seen).toEqual({
      winner: new Set(['cfp', 'award']),
      loser: new Set(['cfp']),
    });
  }));

test('a bare agent sees all parts, and gets those that it bid for, with an invitation', () =>
  testMesh({ nodes: 2 }, async (mesh) => {
    await mesh.start(gpu('ash', { onBid: () => 0.1 }));
    const received = await startBareWorker(
      1,
      () => 'done',
      (labels) => labels.slice(1),
    );

    expect(await listWinners(mesh.user, frames(3, 0))).toEqual(['ash', 'bare', 'bare']);
    expect(
      received
        .slice(0, 4)
        .map(({ type }) => type)
        .sort(),
    ).toEqual(['award', 'award', 'cfp', 'invite']);
  }));

test.each(ways)('values arrive as in a call, and dates as text: %o', (way) =>
  testMesh({ nodes: 2 }, async (mesh) => {
    const echo = defineSkill({
      name: 'echo',
      description: 'Repeats a value',
      input: z.looseObject({}),
      output: z.looseObject({}),
    });
    const skills = [echo.handle((input) => ({ ...input, kind: typeof input.sent, made: [new Date(0)] }))];
    await mesh.startOn(1, gpu('ash', { ...way, skills }));

    const exact = { bytes: new Uint8Array([1, 2]), nan: Number.NaN, text: 'x'.repeat(400_000) };
    const { results } = await form(mesh.user, [echo.with({ ...exact, sent: new Date(0) })]);
    const date = '1970-01-01T00:00:00.000Z';
    expect(results.p0).toEqual({ ...exact, kind: 'string', sent: date, made: [date] });
  }),
);

test('a skill with state takes no part', () =>
  testMesh({ nodes: 1 }, async (mesh) => {
    const keep = defineSkill({ name: 'keep', description: 'Keeps planks', state: { name: 'planks' } });
    await mesh.start(gpu('ash', { skills: [keep.handle(() => 'kept')] }));
    await expect(form(mesh.user, [keep.with('')])).rejects.toThrow('needs a `key`');
  }));

test.each([2_000, 12_000, 35_000])('no part runs twice if the node is away for %i ms', (awayMs) =>
  testMesh({ nodes: 1 }, async (mesh) => {
    const pay = defineSkill({ name: 'pay', description: 'Pays an invoice' });
    const handler = vi.fn(work);
    await mesh.start(gpu('ash', { skills: [pay.handle(handler)] }));

    const forming = form(mesh.user, [pay.with('3000'), pay.with('3000')]);
    await mesh.sleep(1_000);
    await mesh.kill(0);
    await mesh.sleep(awayMs);
    await mesh.restart(0);
    await forming;
    expect(handler).toHaveBeenCalledTimes(2);
  }),
);

test('`onBid` runs once for equal parts, and may outlast the auction by five minutes', () =>
  testMesh({ nodes: 2 }, async (mesh) => {
    const onBid = vi.fn(() => 0.1);
    let end = 'open';
    const ponder = (self: Self) => self.sleep(500_000).catch(() => (end = 'cancelled'));
    await mesh.start(
      gpu('winner'),
      gpu('loser', { onBid }),
      gpu('slow', { onBid: (_, self) => ponder(self).then(() => 1) }),
    );

    await form(mesh.user, frames(4, 0));
    await mesh.sleep(290_000);
    expect([onBid.mock.calls.length, end]).toEqual([1, 'open']);
    await mesh.sleep(11_000);
    expect(end).toBe('cancelled');
  }));
