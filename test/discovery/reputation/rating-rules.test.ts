/** The rules under "Ratings of skills and votes" in `discovery/learning/README.md`. */
import { expect, test, vi } from 'vitest';
import { createTeamHistory, sealTeamRecord } from '../../../discovery/learning/index.ts';
import { RatingService } from '../../../node/runtime/reputation/rating-service.ts';
import type { Did } from '../../../protocol/brand.ts';
import { isSuperseded, nameRecord } from '../../../protocol/selection/describe-records.ts';
import { readRatedTask, versionMark, writeRatedTask } from '../../../protocol/selection/index.ts';
import { standInDid } from '../../../sim/discovery/stand-ins.ts';
import { attachmentOf, idOf, localAgent, openLoneCore } from '../../harness/lone-core.ts';
import { partial } from '../../harness/partial.ts';

const ann = standInDid(1);
const ben = standInDid(2);
const rater = localAgent(0);
const draft = { kind: 'skill', name: 'draft', environment: '' } as const;

function openRatings({ core, run } = openLoneCore()) {
  const book = createTeamHistory({ self: core.self });
  const guarantees: string[] = [];
  let ratingCount = 0;

  const service = new RatingService({
    core,
    book,
    kinds: partial({ vectorOf: () => undefined }),
    capabilitiesOf: () => [partial({ guarantees })],
    record({ did, attachment }, coalition, { privateKind, ...facts }) {
      const at = core.clock.nowMs();
      const node = { id: attachment.node, sig: attachment.sig };
      const play = sealTeamRecord(
        { ...facts, record: 'play', mesh: 'm', asker: did, coalition, cost: 0, at, node },
        core.keys,
      );
      book.step({ type: 'play-received', atMs: at, play, privateKind });
    },
  });
  service.start();

  function rate(
    agent: string,
    score: number,
    count: number,
    { by = rater, name = 'draft', version = '1' } = {},
  ) {
    const ratings = Array.from({ length: count }, () => ({
      task: idOf(ratingCount++),
      members: [{ agent, score, version }],
    }));
    return service.rate(by, { kind: 'skill', name, subject: 'A letter', ratings });
  }

  const assess = (skill = 'draft', by = rater) =>
    service.assessBidders(by, { auction: 'a', goal: '', skill, agents: [ann, ben] });

  return { core, run, book, service, guarantees, rate, assess };
}

test('a record starts at 50 % with the weight of four ratings, and the best is listed first', () => {
  const { rate, service } = openRatings();
  rate(ann, 0, 1);
  rate(ben, 1, 4);

  expect(service.list()).toEqual([
    { ...draft, agent: ben, quality: expect.closeTo(6 / 8), ratingCount: 4 },
    { ...draft, agent: ann, quality: expect.closeTo(2 / 5), ratingCount: 1 },
  ]);
});

test('a rating counts only for its skill and environment', () => {
  const { rate, assess, book } = openRatings();
  rate(ann, 1, 4);

  expect(assess()?.ratings).toEqual([expect.closeTo(0.75), 0.5]);
  expect(assess('review')).toBeUndefined();
  expect(assess('draft', localAgent(0, 'ann~staging'))).toBeUndefined();
  expect(book.grades.listIds()).toEqual([]);
  expect(book.grades.listTasks()).toEqual([]);
  expect(book.kinds()).toEqual([]);
});

test('the clearly best bidder has the merit 1', () => {
  const { rate, assess } = openRatings();
  rate(ann, 0, 20);
  rate(ben, 1, 20);

  expect(assess()?.merits[0]).toBeLessThan(0.5);
  expect(assess()?.merits[1]).toBe(1);
});

test.for([
  ['of a guest', { by: localAgent(0, 'ann', { link: { access: { limits: {} } } }) }, 'AMP-1212'],
  ['without the scope `records`', { by: localAgent(0, 'ann', { isHosted: false }) }, 'AMP-1212'],
  ['with too long a name', { by: localAgent(0, 'ann~production'), name: 'n'.repeat(48) }, 'AMP-1005'],
] as const)('a rating %s is refused', ([, options, code]) => {
  const { rate, service } = openRatings();

  expect(rate(ann, 1, 1, options)).toMatchObject({ refusal: { code } });
  expect(service.list()).toEqual([]);
});

test('a vote’s record leaves out the rater’s own ballot, and has the mean of the others', () => {
  const { service, book } = openRatings();
  const members = [
    { agent: rater.did, score: 1 },
    { agent: ann, score: 1 },
    { agent: ben, score: 0 },
  ];
  service.rate(rater, { kind: 'vote', name: 'triage', subject: '', ratings: [{ task: idOf(1), members }] });

  expect(book.playOf(rater.did, idOf(1))).toMatchObject({
    task: 'vote:triage',
    score: 0.5,
    members: members.slice(1),
  });
});

test('a replica cannot rate the work of its own agent', () => {
  const { core, service } = openRatings();
  vi.spyOn(core.instances, 'identityOf').mockImplementation((did) =>
    did === rater.did ? ann : (did as Did),
  );
  const members = [ann, ben].map((agent) => ({ agent, score: 1 }));
  service.rate(rater, { kind: 'vote', name: 'triage', subject: '', ratings: [{ task: idOf(1), members }] });

  expect(service.list().map(({ agent }) => agent)).toEqual([ben]);
});

test.for([
  { claim: 'inherits a good record', score: 1, version: '2', rating: 0.75 },
  { claim: 'starts afresh after a bad record', score: 0, version: '2', rating: 0.5 },
  { claim: 'keeps its own bad record', score: 0, version: '1', rating: 0.25 },
])('version $version $claim', ({ score, version, rating }) => {
  const { rate, assess, guarantees } = openRatings();
  rate(ann, score, 4);
  guarantees.push('other', versionMark + version);

  expect(assess()?.ratings[0]).toBeCloseTo(rating);
});

test('from ten own ratings on, those of other nodes count as only four', () => {
  const { rate, assess } = openRatings();
  for (const node of [11, 12, 13, 14]) {
    rate(ann, 1, 8, { by: localAgent(node, 'cy', { attachment: attachmentOf(node, node) }) });
  }

  rate(ben, 1, 9);
  expect(assess()?.ratings[0]).toBeGreaterThan(0.8);
  rate(ben, 1, 1);
  expect(assess()?.ratings).toEqual([expect.closeTo(6 / 8), expect.closeTo(12 / 14)]);
});

test('a decline that only another node reports does not erase this node’s ratings', () => {
  const { rate, assess, run } = openRatings();
  rate(ann, 1, 40);
  run(1_000);
  rate(ann, 0, 20, { by: localAgent(9, 'cy', { attachment: attachmentOf(9, 1) }) });

  expect(assess()?.ratings[0]).toBeGreaterThan(0.85);
});

test('a reset reaches only the agent and the skill that it names', () => {
  const { rate, service } = openRatings();
  rate(ann, 1, 1);
  rate(ben, 1, 1);
  rate(ann, 1, 1, { name: 'review' });

  service.reset(draft, ann);
  expect(service.list()).toMatchObject([{ name: 'draft', agent: ben }, { name: 'review' }]);
  service.reset(draft, undefined);
  expect(service.list()).toMatchObject([{ name: 'review' }]);
});

test('after a reset and a restart, only ratings with a later date count', () => {
  const first = openRatings();
  first.service.reset(draft, undefined);

  const { rate, run, service } = openRatings(first);
  rate(ann, 0, 3);
  run(1);
  rate(ann, 1, 1);
  expect(service.list()).toMatchObject([{ ratingCount: 1 }]);
});

test.for([
  ['skill', 'draft', 'pre-1', 'draft~pre-1'],
  ['skill', 'task-0123abcd', '', 'described-tasks'],
  ['skill', 'task-list', '', 'task-list'],
  ['vote', 'task-0123abcd', '', 'task-0123abcd'],
] as const)('the %s %s in the environment "%s" has the record %s', ([kind, name, environment, record]) => {
  const task = writeRatedTask({ kind, name, environment });

  expect(task).toBe(`${kind}:${record}`);
  expect(nameRecord(partial(readRatedTask(task)!))).toBe(record);
});

test.for([
  ['ann', { finished: 3 }, true],
  ['ann', { finished: 3, known: 1 }, false],
  ['ben', { finished: 3 }, false],
] as const)('ratings of ann hide the general record of %s from %o: %s', ([name, sources, isHidden]) => {
  expect(isSuperseded({ name, sources }, [partial({ agentName: 'ann' }), partial({})])).toBe(isHidden);
});
