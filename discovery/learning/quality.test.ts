import { expect, test } from 'vitest';
import { GradeBook } from './grade-book.ts';
import {
  type Edition,
  estimateQuality,
  type Grade,
  type GradedJob,
  gradeHalfLifeMs,
  ownNode,
  weighGrades,
} from './quality.ts';
import { ageMaxOf, teamRecordAgeMaxMs } from './team-record.ts';

let raterCount = 0;
/** `count` grades, of which `share` are good and evenly spread. Each has a rater of its own, unless one is given. */
function grades(count: number, share: number, job: Partial<GradedJob> = {}, edition: Edition = {}): Grade[] {
  return Array.from({ length: count }, (_, at) => ({
    job: {
      source: 'rating',
      at: 0,
      rater: `rater-${raterCount++}`,
      node: ownNode,
      topic: () => undefined,
      subject: undefined,
      ...job,
    },
    score: Math.floor((at + 1) * share) - Math.floor(at * share),
    answer: undefined,
    ...edition,
  }));
}
const estimate = (all: readonly Grade[], now: Edition = {}, nowMs = 0) =>
  estimateQuality(weighGrades(all, now, nowMs));

test('evidence decays', () => {
  expect(estimate(grades(100, 0.9), {}, gradeHalfLifeMs).evidence).toBeCloseTo(50);
});

test('three corrections of twenty answers lower an agent less than one of one, and the rest earn it nothing', () => {
  const unjudged = grades(17, 0, { source: 'finished' }).map((grade) => ({ ...grade, score: undefined }));
  const busy = estimate([...unjudged, ...grades(3, 0, { source: 'correction' })]).mean;
  expect(busy).toBeGreaterThan(estimate(grades(1, 0, { source: 'correction' })).mean);
  expect(busy).toBeLessThan(0.5);
});

test('a record mostly lapses when the model or the instructions change', () => {
  const record = grades(300, 0.9, { source: 'known' }, { edition: 'old' });
  expect(estimate(record, { edition: 'old' }).evidence).toBeCloseTo(300);
  expect(estimate(record, { edition: 'new' }).evidence).toBeCloseTo(2);
});

test('a decline under the same name replaces the old record, but sorted cases and sudden praise do not', () => {
  expect(estimate([...grades(200, 0.65), ...grades(25, 0.2)]).mean).toBeLessThan(0.35);
  expect(
    estimate([...grades(200, 0.65, { source: 'known' }), ...grades(25, 0.2, { source: 'known' })]).mean,
  ).toBeGreaterThan(0.55);
  expect(estimate([...grades(200, 0.2), ...grades(25, 1)]).mean).toBeLessThan(0.35);
});

test('a task keeps its record when another task fails, but not when it declines itself', () => {
  const book = new GradeBook();
  function rate(task: string, count: number, share: number) {
    for (const { job, score = 0 } of grades(count, share, { task, rater: 'router' })) {
      book.add(job, { source: 'rating', score, members: [{ agent: 'a', skills: [], score }] });
    }
    const { qualities, listJudged } = book.assess([{ id: 'a' }], undefined, 0, { task: 'good' });
    return { mean: qualities[0]!.mean, judged: listJudged([0]) };
  }
  const before = rate('good', 100, 0.95);
  expect(rate('ids', 40, 0)).toEqual(before);
  expect(rate('good', 25, 0).mean).toBeLessThan(0.3);
});

test('one requester cannot outweigh the others', () => {
  expect(estimate([...grades(20, 0.1), ...grades(900, 1, { rater: 'flatterer' })]).mean).toBeLessThan(0.56);
});

test('another node cannot outweigh this one, or the rest, with any number of keys', () => {
  const praise = grades(900, 1, { node: 'flatterer' });
  expect(estimate([...grades(20, 0.1), ...praise]).mean).toBeLessThan(0.35);
  expect(
    estimate([...grades(10, 0.1, { node: 'a' }), ...grades(10, 0.1, { node: 'b' }), ...praise]).mean,
  ).toBeLessThan(0.56);
});

test('evidence from another node counts fully while nothing contradicts it', () => {
  expect(
    estimate([...grades(300, 0.7, { node: 'other', rater: 'trial' }), ...grades(20, 0.7)]).evidence,
  ).toBeCloseTo(320);
});

test('known answers outweigh any number of votes and finished jobs', () => {
  const known = grades(30, 0.9, { source: 'known' });
  expect(estimate([...known, ...grades(900, 0, { source: 'vote' })]).mean).toBeGreaterThan(0.8);
  expect(estimate([...grades(900, 1, { source: 'finished' }), ...grades(10, 0)]).mean).toBeLessThan(0.25);
});

test.each([0, 0.6])('grades for similar requests count most, if all share a similarity of %d', (shared) => {
  const weighed = weighGrades(
    [
      ...grades(50, 0.9, { source: 'known', subject: 'sums' }),
      ...grades(50, 0.3, { source: 'known', subject: 'law' }),
    ],
    {},
    0,
  );
  const on = (subject: string) =>
    estimateQuality(weighed, (job) => shared + (1 - shared) * (job.subject === subject ? 0.4 : 0.05)).mean;
  expect(on('sums')).toBeGreaterThan(0.8);
  expect(on('law')).toBeLessThan(0.4);
});

test('known answers last for as long as their agent is unchanged', () => {
  const record = grades(100, 0.9, { source: 'known' }, { edition: 'one' });
  expect(estimate(record, { edition: 'one' }, 52 * gradeHalfLifeMs).evidence).toBeCloseTo(100);
  const members = [{ agent: 'a', skills: [], edition: 'one' }];
  expect([ageMaxOf({ source: 'known', members }), ageMaxOf({ source: 'rating', members })]).toEqual([
    Infinity,
    teamRecordAgeMaxMs,
  ]);
});

test('a decline that only another node reports does not erase this node’s ratings', () => {
  const own = grades(200, 0.9, { rater: 'own' });
  for (const count of [7, 8, 30]) {
    expect(
      estimate([...own, ...grades(count, 0, { node: 'other', rater: 'other' })]).overall,
    ).toBeGreaterThan(0.75);
  }
  expect(estimate([...own, ...grades(30, 0, { rater: 'own' })]).overall).toBeLessThan(0.2);
});
