/** What the receipt of a vote holds, and which ratings `rate` makes of a receipt. */
import { expect, test } from 'vitest';
import { defineAgent, defineSkill, type Self } from '../../../../client.ts';
import type { RatedWork } from '../../../../protocol/selection/index.ts';
import { testMesh } from '../../../../testing/index.ts';

const poll = { question: 'Ship?', options: ['yes', 'no'], voters: ['ada', 'bo', 'cy'] };
const draft = defineSkill({ name: 'draft', description: 'Drafts a text' });
const review = defineSkill({ name: 'review', description: 'Reviews a text' });

function voter(name: string, choice: string | string[] | undefined, ms = 0) {
  return defineAgent({ name, onBallot: (_, self) => self.sleep(ms).then(() => choice) });
}
const withSlowVoter = [voter('ada', 'yes'), voter('bo', 'yes'), voter('cy', 'no', 20_000)];

/** Returns a list that gets the ratings which the agent sends to its node. */
function watchRatings({ agent }: Self): RatedWork[] {
  const sent: RatedWork[] = [];
  const { askNode } = agent;
  const watched: typeof askNode = (request, ...rest) => {
    if (request.type === 'rate_work') sent.push(request as unknown as RatedWork);
    return askNode(request, ...rest);
  };
  Object.assign(agent, { askNode: watched });
  return sent;
}

test('a settled vote waits for a slow voter only with a record or a timeout', () =>
  testMesh({ nodes: 1 }, async (mesh) => {
    await mesh.start(...withSlowVoter);
    expect((await mesh.user.decide(poll)).missing).toEqual(['cy']);
    expect((await mesh.user.decide({ ...poll, record: 'releases' })).missing).toEqual([]);
    expect((await mesh.user.decide({ ...poll, timeoutMs: 30_000 })).missing).toEqual([]);
  }));

test('a settled vote with a record does not make its own call miss the deadline', () =>
  testMesh({ nodes: 1 }, async (mesh) => {
    const skill = review.handle(
      async (_, self) => (await self.decide({ ...poll, record: 'releases' })).outcome,
    );
    await mesh.start(...withSlowVoter, defineAgent({ name: 'chair', skills: [skill] }));
    expect(await mesh.user.call(review, '', { timeoutMs: 15_000 })).toBe('yes');
  }));

test('the first option of a ballot is rated, and an abstention is not', () =>
  testMesh({ nodes: 1 }, async (mesh) => {
    const voters = await mesh.start(
      voter('ada', ['yes', 'no']),
      voter('bo', ['no', 'yes']),
      voter('cy', undefined),
    );
    const [ada, bo] = voters.map(({ agent }) => agent.did);
    const vote = await mesh.user.decide({ ...poll, rule: 'ranked', tieBreak: false, record: 'releases' });
    const sent = watchRatings(mesh.user);
    await mesh.user.rate(JSON.parse(JSON.stringify(vote.receipt)), 'yes');

    const members = [
      { agent: ada, answer: 0, score: 1 },
      { agent: bo, answer: 1, score: 0 },
    ];
    expect(sent).toMatchObject([
      { kind: 'vote', name: 'releases', subject: 'Ship?', ratings: [{ members }] },
    ]);
  }));

test('each part is rated once, under its own skill and with its own score', () =>
  testMesh({ nodes: 1 }, async (mesh) => {
    await mesh.start(
      defineAgent({ name: 'writer', skills: [draft.handle(() => ''), review.handle(() => '')] }),
    );
    const drafts = Array.from({ length: 51 }, (_, at) => [`p${at}`, draft.with('')]);
    const parts = { ...Object.fromEntries(drafts), last: review.with('') };
    const team = await mesh.user.formCoalition({ goal: 'Write', parts });
    const sent = watchRatings(mesh.user);
    const takeScores = () =>
      sent
        .splice(0)
        .flatMap(({ name, ratings }) => ratings.map(({ members }) => `${name} ${members[0]!.score}`));

    await mesh.user.rate(team, true);
    expect(takeScores().sort()).toEqual([...drafts.map(() => 'draft 1'), 'review 1']);

    await mesh.user.rate(team, { p3: false, last: 0.25 });
    expect(takeScores()).toEqual(['draft 0', 'review 0.25']);
  }));
