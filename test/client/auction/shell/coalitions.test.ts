/** Short coalitions on simulated nodes, in which news from the mesh must reach the auction. */
import { beforeEach, expect, test, vi } from 'vitest';
import { parseWithDatesAsText } from '../../../../client/define/auction/dates-as-text.ts';
import { findDescribedSkill } from '../../../../client/define/auction/described-parts.ts';
import type { Caller } from '../../../../client/define/calling/call-skills.ts';
import { defineAgent } from '../../../../client.ts';
import { type TestMesh, testMesh } from '../../../../testing/index.ts';
import { startBareWorker } from '../bare-worker.ts';
import { form, frames, gpu, gpus, listWinners, render, secondsOf, train, work } from '../studio.ts';

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());

const onOneNode = (play: (mesh: TestMesh) => Promise<void>) => testMesh({ nodes: 1 }, play);
const byMail = { onMessage: () => undefined };

test('a worker that starts seconds later gets a waiting part', () =>
  onOneNode(async (mesh) => {
    await mesh.start(gpu('first'));
    const winners = listWinners(mesh.user, frames(2, 8_000));
    await mesh.sleep(3_000);
    await mesh.start(gpu('second'));
    expect(await winners).toEqual(['first', 'second']);
  }));

test('a read-only part leaves a crashed machine within seconds', () =>
  testMesh({ nodes: 2 }, async (mesh) => {
    await mesh.startOn(0, gpu('spare'));
    await mesh.startOn(1, gpu('best', { onBid: () => 1 }));
    const winners = listWinners(mesh.user, frames(1, 2_000));
    await mesh.sleep(1_000);
    expect(await secondsOf(mesh.crash(1), winners)).toBeLessThan(7);
    expect(await winners).toEqual(['spare']);
  }));

test('a part that queued at two workers blocks only the one that it got', () =>
  onOneNode(async (mesh) => {
    await mesh.start(...gpus(2));
    const call = (to: string, ms: string) => mesh.user.call(render, ms, { to });
    const calls = [call('gpu0', '500'), call('gpu1', '700')];
    await mesh.sleep(100);
    const winners = listWinners(mesh.user, frames(1, 4_000));
    await Promise.all(calls);
    expect(await secondsOf(call('gpu1', '0'))).toBe(0);
    expect(await winners).toEqual(['gpu0']);
  }));

test.each([
  ['calls', {}],
  ['mail', byMail],
] as const)('by %s, the deadline and the end of the requester cancel a running part', (_, way) =>
  onOneNode(async (mesh) => {
    const signals: AbortSignal[] = [];
    const hang = render.handle((ms, self, { signal }) => {
      signals.push(signal);
      return work(ms, self);
    });
    const [studio] = await mesh.start(
      defineAgent({ name: 'studio' }),
      gpu('slow', { ...way, skills: [hang] }),
    );
    const init = { goal: 'Make a scene', parts: { frame: render.with('50000') } };
    const late = studio.formCoalition({ ...init, timeoutMs: 3_200 });
    expect(await secondsOf(expect(late).rejects.toMatchObject({ facts: { missing: ['frame'] } }))).toBe(3);

    void Promise.allSettled([studio.formCoalition(init)]);
    await mesh.sleep(1_000);
    expect(signals.map(({ aborted }) => aborted)).toEqual([true, false]);
    await studio.stop();
    await mesh.sleep(500);
    expect(signals[1]!.aborted).toBe(true);
  }),
);

test('a bid by mail counts like one by a call, and the requester does not bid', () =>
  onOneNode(async (mesh) => {
    const [studio] = await mesh.start(
      gpu('studio', { onBid: () => 1 }),
      gpu('caller'),
      gpu('mailer', { ...byMail, onBid: ({ skill }) => (skill === 'render' ? 0.62 : 0.58) }),
    );
    expect(await listWinners(studio, [render.with('0')])).toEqual(['mailer']);
    expect(await listWinners(studio, [train.with('0')])).toEqual(['caller']);
  }));

test('a bare agent gets only the parts that it bid for', () =>
  onOneNode(async (mesh) => {
    await mesh.start(gpu('modest', { onBid: () => 0.1 }));
    const received = await startBareWorker(
      0,
      () => 'done',
      (labels) => labels.slice(1),
    );
    expect(await listWinners(mesh.user, frames(2, 0))).toEqual(['modest', 'bare']);
    await mesh.sleep(100);
    expect(received.map(({ type }) => type)).toEqual(expect.arrayContaining(['invite', 'dissolve']));
  }));

test('a bidder by mail does more parts in turn than one message lists', () =>
  onOneNode(async (mesh) => {
    await mesh.start(gpu('only', byMail));
    expect(await listWinners(mesh.user, frames(17, 0))).toHaveLength(17);
  }));

test('a failed part moves with a warning and a higher fencing number, and each winner joins the space', () =>
  onOneNode(async (mesh) => {
    const skills = [
      render.handle((_, self, { space, fencing }) => {
        if (self.name === 'broken') throw new Error('no memory');
        return `${fencing} ${space!.members().includes(self.did)}`;
      }),
    ];
    await mesh.start(gpu('broken', { skills, onBid: () => 1 }), gpu('sound', { skills }));
    expect((await form(mesh.user, frames(1, 0))).results).toEqual({ p0: '2 true' });
    expect(console.warn).toHaveBeenCalledWith(expect.stringContaining('broken: no memory'));
  }));

test('a skill with its own concurrency does not use the places of its agent', () =>
  onOneNode(async (mesh) => {
    await mesh.start(gpu('bench', { skills: [render.handle(work), train.handle(work, { concurrency: 2 })] }));
    expect(
      await secondsOf(
        form(
          mesh.user,
          [render, train, train].map((skill) => skill.with('1000')),
        ),
      ),
    ).toBe(1);
  }));

test('a coalition needs 1 to 1,000 parts, and none may be named like a bidder', () =>
  onOneNode(async (mesh) => {
    await mesh.start(...gpus(2, { onBid: () => undefined }));
    const invalid = { code: 'AMP-1502' };
    for (const count of [0, 1_001]) {
      await expect(form(mesh.user, frames(count, 0))).rejects.toMatchObject(invalid);
    }
    await expect(form(mesh.user, frames(1_000, 0))).rejects.toMatchObject({ code: 'AMP-1407' });
    await expect(
      mesh.user.formCoalition({ goal: 'Render', parts: { gpu0: render.with('0') } }),
    ).rejects.toMatchObject(invalid);
  }));

test('a described part is offered to the agents without skills that fit nearly as well as the best', async () => {
  const peers = [
    { name: 'a', score: 0.5 },
    { name: 'b', score: 0.49, skill: 'saw' },
    { name: 'c', score: 0.45 },
    { name: 'd', score: 0.44 },
  ];
  const caller = { directory: { byMeaning: async () => peers } } as unknown as Caller;
  expect((await findDescribedSkill(caller, 'Book a hotel')).workers).toMatchObject([
    { name: 'a' },
    { name: 'c' },
  ]);
});

test("a part's dates become text, unless the schema refuses that", async () => {
  const value = { days: [new Date(0)], count: 1 };
  const parse = vi.fn(async (given: unknown) => given);
  expect(await parseWithDatesAsText(value, parse)).toEqual({ days: ['1970-01-01T00:00:00.000Z'], count: 1 });
  parse.mockRejectedValueOnce(new Error('expected a date'));
  expect(await parseWithDatesAsText(value, parse)).toBe(value);
});
