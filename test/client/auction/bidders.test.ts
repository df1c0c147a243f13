/** What bidders can know and say, on one simulated node. */
import { beforeEach, expect, test, vi } from 'vitest';
import * as z from 'zod';
import { defineSkill } from '../../../client.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { type TestMesh, testMesh } from '../../../testing/index.ts';
import { form, frames, gpu, gpus, listWinners, render, secondsOf, train, work } from './studio.ts';

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());

const onOneNode = (play: (mesh: TestMesh) => Promise<void>) => testMesh({ nodes: 1 }, play);
const ways = [
  ['calls', {}],
  ['mail', { onMessage: () => undefined }],
] as const;

test.each(ways)('by %s, two experts get their own parts beside a dabbler', (_, way) =>
  onOneNode(async (mesh) => {
    const expert = (own: string) =>
      gpu(`${own}er`, { ...way, onBid: ({ skill }) => (skill === own ? 0.9 : 0.1) });
    await mesh.start(expert('render'), expert('train'), gpu('dabbler', { ...way, onBid: () => 0.3 }));
    expect(await listWinners(mesh.user, [render.with('100'), train.with('100')])).toEqual([
      'renderer',
      'trainer',
    ]);
  }),
);

test.each(ways)('by %s, a busy bidder is waited for, and one that declines is not', (_, way) =>
  onOneNode(async (mesh) => {
    await mesh.start(gpu('only', { ...way, onBid: ({ skill }) => (skill === 'render' ? 0.5 : undefined) }));
    const later = mesh.sleep(1_500).then(() => form(mesh.user, frames(1, 2_000)));
    expect(await secondsOf(mesh.user.call(render, '2000'), later)).toBeLessThanOrEqual(5);

    const declined = expect(form(mesh.user, [train.with('0')])).rejects.toMatchObject({ code: 'AMP-1407' });
    expect(await secondsOf(declined)).toBe(0);
  }),
);

test.each(ways)('by %s, the error names the part without a bid', (_, way) =>
  onOneNode(async (mesh) => {
    await mesh.start(gpu('only', { ...way, onBid: ({ skill }) => (skill === 'render' ? 0.5 : undefined) }));
    const parts = { frame: render.with('0'), model: train.with('0') };
    await expect(mesh.user.formCoalition({ goal: 'Make a scene', parts })).rejects.toThrow(
      '(nobody bid for model)',
    );
  }),
);

test.each(ways)(
  'by %s, each cart gets the nearest job, and only a skill that asks sees the input',
  (_, way) =>
    onOneNode(async (mesh) => {
      const init = { name: 'fetch', description: 'Fetches a crate', input: z.object({ at: z.number() }) };
      const fetch = defineSkill({ ...init, bidsSeeInput: true });
      const seen: unknown[] = [];
      const cart = (at: number) =>
        gpu(`cart${at}`, {
          ...way,
          skills: [fetch.handle(() => 'here')],
          onBid({ input }) {
            seen.push(input);
            return { confidence: 0.8, timeMs: 1_000 + 100 * Math.abs(Number(fieldsOf(input).at ?? 0) - at) };
          },
        });
      await mesh.start(cart(0), cart(50), cart(100));

      await form(mesh.user, [defineSkill(init).with({ at: 7 })]);
      expect(new Set(seen)).toEqual(new Set([undefined]));
      expect(
        await listWinners(
          mesh.user,
          [90, 5, 45].map((at) => fetch.with({ at })),
        ),
      ).toEqual(['cart100', 'cart0', 'cart50']);
    }),
);

test.each(ways)('by %s, a broken promise moves only a part that may run twice', (_, way) =>
  onOneNode(async (mesh) => {
    const pay = defineSkill({ name: 'pay', description: 'Pays an invoice' });
    const hang = [render, pay].map((skill) => skill.handle((_, self) => work('50000', self)));
    await mesh.start(
      gpu('boaster', { ...way, skills: hang, onBid: () => ({ confidence: 1, timeMs: 5_000 }) }),
      gpu('steady', { ...way, skills: [render.handle(work), pay.handle(work)], onBid: () => 0.3 }),
    );

    expect(await secondsOf(expect(listWinners(mesh.user, frames(1, 0))).resolves.toEqual(['steady']))).toBe(
      5,
    );
    await expect(form(mesh.user, [pay.with('0')])).rejects.toMatchObject({ facts: { missing: ['p0'] } });
  }),
);

test('a promise holds for each part, from its start', () =>
  onOneNode(async (mesh) => {
    await mesh.start(...gpus(2, { onBid: () => ({ confidence: 0.8, timeMs: 6_000 }) }));
    expect(await secondsOf(form(mesh.user, frames(4, 4_000)), form(mesh.user, frames(2, 4_000)))).toBe(12);
  }));

test("an agent's concurrency covers its skills, calls and parts", () =>
  onOneNode(async (mesh) => {
    await mesh.start(gpu('bench'));
    const parts = [render, train, render].map((skill) => skill.with('1000'));
    expect(await secondsOf(mesh.user.call(render, '1000'), form(mesh.user, parts))).toBe(4);
  }));

test('a bid is renewed after a wait', () =>
  onOneNode(async (mesh) => {
    let confidence = 1;
    await mesh.start(gpu('fickle', { onBid: () => confidence }), gpu('modest', { onBid: () => 0.2 }));
    const busy = mesh.user.call(render, '2000', { to: 'fickle' });
    await mesh.sleep(100);

    const winners = listWinners(mesh.user, frames(1, 0));
    await mesh.sleep(1_000);
    confidence = 0.1;
    expect(await secondsOf(busy, expect(winners).resolves.toEqual(['modest']))).toBe(0);
  }));

test('wins give no lead, and a failure counts', () =>
  onOneNode(async (mesh) => {
    await mesh.start(gpu('veteran'));
    for (let count = 0; count < 5; count++) await form(mesh.user, frames(1, 0));
    const skills = [render.handle((ms) => (ms === '0' ? 'done' : Promise.reject(new Error('no memory'))))];
    await mesh.start(gpu('newcomer', { skills, onBid: () => 0.65 }));

    const winners = [];
    for (const ms of [0, 1, 0]) winners.push(...(await listWinners(mesh.user, frames(1, ms))));
    expect(winners).toEqual(['newcomer', 'veteran', 'veteran']);
  }));

test('the error has the finished results, parsed and hidden from logs', () =>
  onOneNode(async (mesh) => {
    const count = defineSkill({
      name: 'count',
      description: 'Counts frames',
      output: z.object({ n: z.string().transform(Number) }),
    });
    await mesh.start(
      gpu('clerk', { skills: [count.handle((n) => (n ? { n } : Promise.reject(new Error('empty'))))] }),
    );

    const { facts } = await form(mesh.user, [count.with('7'), count.with('')]).catch((error) => error);
    expect([facts.results, facts.workers]).toEqual([{ p0: { n: 7 } }, { p0: 'clerk' }]);
    expect(JSON.stringify(facts)).toBe('{"missing":["p1"]}');
  }));
