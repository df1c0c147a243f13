/** No work waits while a replica is idle, and places neither deadlock nor overflow. */

import { beforeEach, describe, expect, test, vi } from 'vitest';
import { readWorkScope } from '../../../client/scope/index.ts';
import { callForProposals, defineAgent, defineSkill, getDone, type Self } from '../../../client.ts';
import { chat, hour, label, play, range, report, scan, settle, sleep } from './scene.ts';

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());

describe('calls', () => {
  test('first calls spread over a large pool', () =>
    play({}, async (scene) => {
      await scene.pool(8);
      for (const caller of await scene.callers(10)) await caller.call(report, '50');
      expect(Object.keys(scene.counts).length).toBeGreaterThanOrEqual(4);
    }));

  test('30 callers at once use 30 idle workers', () =>
    play({}, async (scene) => {
      await scene.pool(30);
      const callers = await scene.callers(30);
      expect((await settle(callers.map((caller) => caller.call(report, '5000')))).seconds).toBeLessThan(10);
    }));

  const ways: Record<string, (self: Self, input: string) => Promise<unknown>> = {
    calls: (self, input) => self.call(report, input, hour),
    'durable calls': (self, input) => self.call(report, input, { ...hour, durable: true }),
    tasks: ({ agent }, input) =>
      getDone(agent, { capability: report.description }, input, { deadlineMs: 3_600_000, skill: 'report' }),
  };

  test.each(Object.entries(ways))(
    'added replicas take their share of waiting %s within five seconds',
    (_, send) =>
      play({}, async (scene, mesh) => {
        await mesh.start(scene.worker('first'));
        const ending = settle(range(12, (at) => send(mesh.user, `20000 ${at}`)));
        await sleep(2_000);
        await Promise.all([mesh.start(...range(3, (at) => scene.worker(`new${at}`))), sleep(5_000)]);
        expect(Object.keys(scene.counts)).toHaveLength(4);

        expect((await ending).ends).toEqual({ ok: 12 });
        expect(Object.values(scene.counts)).toEqual([3, 3, 3, 3]);
      }),
  );

  test.each([false, true])('a moved call keeps its deadline and its account (durable: %s)', (durable) =>
    play({}, async (scene, mesh) => {
      const traceparent = `00-${'1'.repeat(32)}-${'2'.repeat(16)}-01`;
      const tracestate = 'vendor=1';
      const handler = report.handle((_, __, work) =>
        JSON.stringify([work.deadlineAt, work.tracestate, readWorkScope()?.terms?.account?.requester]),
      );
      await mesh.start(scene.worker('first'));
      const long = mesh.user.call(report, '20000');
      await sleep(500);

      const deadlineAt = Date.now() + 30_000;
      const moving = mesh.user.call(report, '', {
        timeoutMs: 30_000,
        traceparent,
        tracestate,
        durable,
        budget: { calls: 1 },
      });
      await sleep(5_000);
      await mesh.start(defineAgent({ name: 'second', skills: [handler] }));
      const [seenDeadlineAt, ...seenTerms] = JSON.parse(await moving);
      expect(Math.abs(seenDeadlineAt - deadlineAt)).toBeLessThan(100);
      expect(seenTerms).toEqual([tracestate, mesh.user.did]);
      await long;
    }),
  );

  test('a call with a key leaves a full agent', () =>
    play({}, async (scene, mesh) => {
      const skills = [report.handle(scene.work()), chat.handle(scene.work())];
      await mesh.start(...range(2, (at) => defineAgent({ name: `w${at}`, concurrency: 1, skills })));
      const long = mesh.user.call(report, '30000');
      await sleep(1_000);
      for (let at = 0; at < 4; at++) await mesh.user.call(chat, '1000', { key: `k${at}`, timeoutMs: 5_000 });
      await long;
    }));

  test('a broken replica that joins fails one waiting call, however many places it has', () =>
    play({}, async (scene, mesh) => {
      const broken = report.handle(() => Promise.reject(new Error('no toner')));
      await scene.pool(1);
      const ending = settle(range(20, () => mesh.user.call(report, '1000')));
      await mesh.start(defineAgent({ name: 'broken', skills: [broken] }));
      expect((await ending).ends).toEqual({ ok: 19, failed: 1 });
    }));

  test('a sound replica that joins fills all its places within five seconds', () =>
    play({}, async (scene, mesh) => {
      await scene.pool(1);
      const ending = settle(range(17, () => mesh.user.call(report, '20000', hour)));
      const large = defineAgent({ name: 'large', skills: [report.handle(scene.work())] });
      await Promise.all([mesh.start(large), sleep(5_000)]);
      expect(scene.counts).toEqual({ w0: 1, large: 16 });
      await ending;
    }));

  test('a large input moves with its call', () =>
    play({}, async (scene, mesh) => {
      await mesh.start(scene.worker('first'));
      const input = `9000 ${'x'.repeat(500_000)}`;
      const ending = settle(range(2, () => mesh.user.call(report, input)));
      await mesh.start(scene.worker('second'));
      await ending;
      expect([scene.counts, scene.runs[1]!.input.length]).toEqual([{ first: 1, second: 1 }, input.length]);
    }));

  test('skills that share places keep their own durations', () =>
    play({}, async (scene, mesh) => {
      await scene.pool(1);
      await mesh.user.call(report, '30000');
      const { ends } = await settle(range(10, () => mesh.user.call(label, '100', { timeoutMs: 6_000 })));
      expect(ends).toEqual({ ok: 10 });
    }));

  test('later calls for proposals do not evict a running contract', () =>
    play({}, async (scene, mesh) => {
      const skills = [report.handle(scene.work())];
      const [worker] = await mesh.startOn(0, defineAgent({ name: 'w', concurrency: 4, skills }));
      const terms = {
        to: [worker.did],
        skills: ['report'],
        bidMs: 2_000,

        leaseMs: 10_000,
      };
      const hire = (content: string) =>
        callForProposals(mesh.user.agent, { ...terms, content, endMs: 900_000 });

      const long = hire('60000');
      for (let at = 0; at < 260; at++) await hire('0');
      expect(await long).toMatchObject({ kind: 'result' });
    }));
});

describe('streams and broadcasts', () => {
  const pages = scan.handle(async function* () {
    yield* range(40, String);
  });
  const echo = label.handle((text) => text);
  const kinds = [
    ['without a key', report, () => ({})],
    ['with a key', chat, (at: number) => ({ key: `k${at}` })],
  ] as const;

  test('a blocked stream lends its place to the skill that its reader calls', () =>
    play({}, async (_, mesh) => {
      await mesh.start(defineAgent({ name: 'scanner', concurrency: 4, skills: [pages, echo] }));
      async function read(): Promise<void> {
        for await (const page of mesh.user.stream(scan, '')) await mesh.user.call(label, page);
      }
      expect((await settle(range(4, read))).ends).toEqual({ ok: 4 });
    }));

  test.each(kinds)('the body of a stream loop holds its place, %s', (_, skill, termsOf) =>
    play({}, async (_scene, mesh) => {
      const bodies = { now: 0, most: 0 };
      const read = (skill as typeof report).handle(async (_input, self) => {
        for await (const _page of self.stream(scan, '')) {
          bodies.now += 1;
          bodies.most = Math.max(bodies.most, bodies.now);
          await sleep(50);
          bodies.now -= 1;
        }
        return 'ok';
      });
      await mesh.start(
        defineAgent({ name: 'scanner', skills: [pages] }),
        defineAgent({ name: 'reader', concurrency: 1, skills: [read] }),
      );

      const { ends } = await settle(
        range(4, (at) => mesh.user.call(skill as typeof report, '', termsOf(at))),
      );
      expect([ends, bodies.most]).toEqual([{ ok: 4 }, 1]);
    }),
  );

  test.each(kinds)('a broadcast lends its place only to other skills, %s', (_, skill, termsOf) =>
    play({}, async (_scene, mesh) => {
      let offerCounts: number[] = [];
      const buy = (skill as typeof report).handle(async (_input, self) => {
        await self.call(label, 'first', { to: 'clerk' });
        const before = offerCounts;
        offerCounts = [...before, (await self.broadcast('Who has paper?', { waitMs: 1_000 })).length];
        return 'ok';
      });
      await mesh.start(
        defineAgent({ name: 'buyer', concurrency: 1, skills: [buy, echo], onBroadcast: () => undefined }),
        defineAgent({ name: 'clerk', skills: [echo], onBroadcast: () => undefined }),
        defineAgent({
          name: 'shop',
          onBroadcast: async (_asked, self) => ({
            offer: await self.call(label, 'paper', { to: 'buyer' }),
            confidence: 0.9,
          }),
        }),
      );

      await settle(range(4, (at) => mesh.user.call(skill as typeof report, '', termsOf(at))));
      expect(offerCounts).toEqual([1, 1, 1, 1]);
    }),
  );
});

describe('coalitions', () => {
  const translate = defineSkill({ name: 'translate', description: 'Translates a text', bidsSeeInput: true });

  test('the order of the parts decides no winner', () =>
    play({}, async (_, mesh) => {
      const defineTranslator = (language: string) =>
        defineAgent({
          name: language,
          concurrency: 1,
          skills: [translate.handle(() => sleep(500).then(() => language))],
          onBid: ({ input }) => (String(input).startsWith(language) ? 0.9 : 0.3),
        });
      await mesh.start(defineTranslator('de'), defineTranslator('fr'));

      const names = ['de', 'fr'].flatMap((language) => range(50, (at) => `${language}${at}`));
      const parts = Object.fromEntries(names.map((name) => [name, translate.with(name)]));
      const { results } = await mesh.user.formCoalition({ goal: 'Translate', parts, ...hour });
      expect(names.filter((name) => results[name] !== name.slice(0, 2))).toEqual([]);
    }));

  test('requesters that bid at once spread out', () =>
    play({ roundTripMs: 200 }, async (scene, mesh) => {
      const define = (at: number) =>
        defineAgent({
          name: `w${at}`,
          concurrency: 1,
          skills: [report.handle(scene.work())],
          onBid: () => 0.6 + at / 1_000,
        });
      await mesh.startOn(1, ...range(20, define));
      const requesters = await scene.callers(20);

      const forming = requesters.map((requester) =>
        requester.formCoalition({ goal: 'Write', parts: { one: report.with('2000') } }),
      );
      expect((await settle(forming)).seconds).toBeLessThan(4.8);
    }));

  test('a part with a key stays with its winner, although that is busy', () =>
    play({}, async (scene, mesh) => {
      const fencings: number[] = [];
      const reply = chat.handle((_, self, { fencing }) => {
        fencings.push(fencing);
        return self.name;
      });
      const define = (name: string, bid: number) =>
        defineAgent({ name, concurrency: 1, skills: [report.handle(scene.work()), reply], onBid: () => bid });
      await mesh.start(define('winner', 0.9), define('idle', 0.01));

      const long = mesh.user.call(report, '5000', { to: 'winner' });
      await sleep(200);
      const parts = { one: chat.with('', { key: 'k' }) };
      const { results } = await mesh.user.formCoalition({ goal: 'Talk', parts });
      expect([results.one, fencings]).toEqual(['winner', [1]]);
      await long;
    }));
});
