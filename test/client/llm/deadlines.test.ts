import { expect, test } from 'vitest';
import { sleep } from '../../../client/connection/index.ts';
import { defineAgent, defineSkill, type Self } from '../../../client.ts';
import { draft, question, timed, withLlm, writer } from './slow-llm.ts';

const goal = { goal: 'A guide', parts: { one: draft.with('Lisbon') } };
const bidAfter = (seconds: number, confidence: number) => ({
  onBid: async (_: unknown, self: Self) => Number(await self.llm(`wait:${seconds} say:${confidence}`)),
});

async function timeAll(self: Self, ms?: number): Promise<number[]> {
  const limit = ms === undefined ? {} : { timeoutMs: ms };
  const ends = await Promise.all([
    timed(() => self.broadcast('Who drafts?', ms === undefined ? {} : { waitMs: ms })),
    timed(() => self.formCoalition({ ...goal, ...limit })),
    timed(() => self.decide({ ...question, voters: ['ada'], ...limit })),
  ]);
  return ends.map(({ seconds }) => seconds);
}

test('a given time holds, and an LLM that hangs gets five minutes', () =>
  withLlm({ ms: () => 9e6 }, async (mesh, llm) => {
    await mesh.start(writer('ada', { onBid: () => 0.5 }));

    expect(await timeAll(mesh.user, 8_000)).toEqual([8, 8, 9]);
    expect(await timeAll(mesh.user)).toEqual([300, 300, 301]);
    await mesh.sleep(100);
    expect(llm.runningCount).toBe(0);
  }));

test('a handler that merely hangs gains no time', () =>
  withLlm({}, async (mesh) => {
    const hang = (_: unknown, self: Self) => self.sleep(9e6) as Promise<never>;
    let allowedMs = 0;
    const skill = draft.handle((text, self, work) => {
      allowedMs = work.deadlineAt! - Date.now();
      return hang(text, self);
    });
    await mesh.start(defineAgent({ name: 'ada', skills: [skill], onBallot: hang, onBroadcast: hang }));

    expect(await timeAll(mesh.user)).toEqual([2, 60, 31]);
    expect(allowedMs).toBeCloseTo(60_000, -3);
  }));

test('once a bid exists, thinkers get 30 s, and the rest are cancelled before the work ends', () =>
  withLlm({}, async (mesh, llm) => {
    await mesh.start(
      writer('ada', { onBid: () => 0.05 }),
      writer('bo', bidAfter(28, 0.6)),
      writer('cy', bidAfter(33, 1)),
    );
    const { workers, usage } = await mesh.user.formCoalition({
      ...goal,
      parts: { one: draft.with('wait:70') },
    });

    expect(workers).toEqual({ one: 'bo' });
    expect(usage).toEqual({ ...llm.bill, calls: 3, unknown: ['cy'] });
  }));

test('a cancelled bidder is asked again if the winner fails', () =>
  withLlm({}, async (mesh) => {
    const failing = draft.handle(() => Promise.reject(new Error('no ink')));
    await mesh.start(writer('ada', { onBid: () => 0.5, skills: [failing] }), writer('bo', bidAfter(40, 0.6)));

    expect((await mesh.user.formCoalition(goal)).workers).toEqual({ one: 'bo' });
  }));

test('a bidder that gets its work as mail may think too', () =>
  withLlm({ ms: () => 70_000 }, async (mesh, llm) => {
    await mesh.start(writer('ada', { onMessage: () => undefined }));

    expect((await mesh.user.formCoalition(goal)).usage).toEqual({ ...llm.bill, calls: 2, unknown: [] });
  }));

test('a tie-break may take longer than all ballots', () =>
  withLlm({}, async (mesh) => {
    const voter = (name: string) =>
      writer(name, {
        onBallot: ({ rule }, self) => self.llm(rule === 'tie' ? 'wait:80 say:no' : `say:${name}`),
      });
    const [chair] = await mesh.start(voter('yes'), voter('no'));

    expect(await chair.decide({ ...question, voters: ['yes', 'no'], tieBreak: true })).toMatchObject({
      outcome: 'no',
      usage: { calls: 3 },
    });
  }));

test('a requester that leaves cancels bids, offers and ballots', () =>
  withLlm({ ms: () => 40_000 }, async (mesh, llm) => {
    const lead = defineSkill({ name: 'lead', description: 'Leads the work' });
    const leader = defineAgent({
      name: 'leader',
      skills: [lead.handle((_, self) => timeAll(self).then(String))],
    });
    await mesh.start(writer('ada'), leader);
    await timed(() => mesh.user.call(lead, '', { timeoutMs: 2_000 }));
    await mesh.sleep(100);

    expect(llm.requests.map(({ signal }) => signal.aborted)).toEqual([true, true, true]);
  }));

test('a crash ends the wait for a thinker, and the thinking for a requester', () =>
  withLlm({ nodes: 2, ms: () => 9e6 }, async (mesh, llm) => {
    const ada = writer('ada', { onBallot: (_, self) => self.llm('for bo') });
    const [, bo] = await mesh.start(ada, writer('bo'));
    void timed(() => bo.decide({ ...question, voters: ['ada'] }));
    const vote = timed(() => mesh.user.decide({ ...question, voters: ['bo'] }));
    await mesh.sleep(1_000);
    await mesh.crash(1);

    expect((await vote).seconds).toBeLessThan(46);
    expect(llm.requests.find(({ prompt }) => prompt === 'for bo')?.signal.aborted).toBe(true);
  }));

test('a handler with another library can say that it is thinking', () =>
  withLlm({}, async (mesh) => {
    const voter = (name: string, tokens?: number) =>
      writer(name, {
        onBallot: (_, self) =>
          self.think(async ({ signal, spend }) => {
            await sleep(50_000, signal);
            spend({ tokens });
            return 'yes';
          }),
      });
    const voters = await mesh.start(voter('ada', 7), voter('bo'));

    const usage = { calls: 2, tokens: 7, unknown: ['bo'] };
    expect(await mesh.user.decide({ ...question, voters })).toMatchObject({ outcome: 'yes', usage });
  }));

test.each(['majority', 'byzantine'] as const)('slow ballots overturn quick ones under the rule %s', (rule) =>
  withLlm({ nodes: 4, ms: () => 45_000 }, async (mesh) => {
    const quick = ['ada', 'bo'].map((name) => writer(name, { onBallot: () => 'no' }));
    const voters = await mesh.start(...quick, writer('cy'), writer('di'), writer('ed'));

    expect(await mesh.user.decide({ ...question, voters, rule })).toMatchObject({
      outcome: 'yes',
      missing: [],
    });
  }),
);

/** A goal comes every 20 s, so the quick model gets work while the slow one is busy. */
function countLargeWins(promise: { readonly timeMs?: number }) {
  return withLlm({}, async (mesh) => {
    const bidder = (name: string, confidence: number, seconds: number) =>
      writer(name, {
        onBid: () => ({ confidence, ...promise }),
        skills: [draft.handle((_, self) => self.llm(`wait:${seconds}`))],
      });
    await mesh.start(bidder('large', 0.95, 30), bidder('small', 0.5, 4));

    const winners: Promise<string>[] = [];
    while (winners.length < 30) {
      winners.push(mesh.user.formCoalition(goal).then(({ workers }) => workers.one));
      await mesh.sleep(20_000);
    }
    return (await Promise.all(winners)).filter((name) => name === 'large').length;
  });
}

test('a slow model that promises its time keeps winning beside a quick one', async () => {
  expect(await countLargeWins({ timeMs: 50_000 })).toBe(30);
  expect(await countLargeWins({})).toBeLessThan(30);
});
