/**
 * Three agents with language models on three nodes answer `ampmesh ask`, whatever the models are like. All teams work
 * at once. The long tier gives the models their full times (`npm run test:long -- models`).
 */
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { type Manner, verboseLength } from '../../../test/harness/model-server.ts';
import { isLong } from '../../../test/tiers.ts';
import { type AskEnd, type ModelTeams, startModelTeams } from './model-teams.ts';

// With OCR, an agent would try to read the image that one test attaches.
vi.stubEnv('AMPMESH_OCR', 'off');

/** Seconds; ample, since other tests share the cores. */
const timeout = isLong ? 600 : 90;
/** Of one agent in one job, when nothing comes of them. */
const callsMax = 6;

/** Who is asked for what. */
const domains = [
  ['bakeries', 'plausible'],
  ['lighthouses', 'never-content'],
  ['laundries', 'failing'],
  ['theatres', 'verbose'],
  ['cinemas', 'slow'],
  ['aquariums', 'busy'],
  ['railways', 'overflowing'],
  ['violins', 'hanging'],
  ['hospitals', 'useless'],
] as const;
/** The first two wait for no retries or timeouts. The long tier runs all. */
const isAsked = (manner: Manner): boolean =>
  isLong || domains.slice(0, 2).some(([, quick]) => quick === manner);

let teams: ModelTeams;
beforeAll(async () => {
  teams = await startModelTeams({
    slowMs: isLong ? 20_000 : 1_000,
    retryAfterSeconds: isLong ? 10 : 1,
    silence: isLong ? 30 : 2,
    teams: Object.fromEntries(domains.filter(([, manner]) => isAsked(manner))),
  });
});
afterAll(() => teams.stop());

/** Checks that the requester receives the team's complete output, in every format. */
function expectWholeAnswer({ exitCode, stdout, stderr, page, summary }: AskEnd): void {
  expect(exitCode, stderr).toBe(0);
  expect(summary?.end).toBe('complete');
  expect(stdout.trim()).toBe(summary?.answer);
  const authors = new Set(summary?.contributions.map((contribution) => contribution.by.replace(/^.*?-/, '')));
  expect([...authors].sort()).toEqual(['designer-0', 'guard-0', 'writer-0']);
  for (const { content } of summary?.contributions ?? []) expect(page).toContain(content);
}

describe.concurrent('the answer comes whole', () => {
  const whole = [
    ['plausible', 'bakeries'],
    ['slow', 'cinemas'],
    ['busy', 'aquariums'],
  ] as const;
  test.each(whole.filter(([manner]) => isAsked(manner)))('from %s models', async (manner, domain) => {
    const end = await teams.ask(domain, { timeout });
    expectWholeAnswer(end);
    const said = end.summary!.contributions.map((contribution) => contribution.content).join('\n');
    // The models echo their prompts: tasks, values from the file, other agents' text and reported errors.
    expect(said).toContain(`Part: Writes requirements for ${domain}.`);
    expect(said).toContain('Bonn,4711');
    expect(said).toContain('Building on the result of');
    // An agent whose model refuses its first reviews leaves them to others.
    if (manner !== 'busy') {
      expect(said).toContain('In answer to the concern "It says nothing about fire exits."');
    }
  });

  test('as JSON too', async () => {
    const { exitCode, stdout, summary } = await teams.ask('bakeries', { timeout, flags: ['--json'] });
    expect([exitCode, JSON.parse(stdout).answer]).toEqual([0, summary!.answer]);
  });
});

describe.concurrent('what is missing is named', () => {
  test('a file that no agent can read, before any work starts', async () => {
    const end = await teams.ask('bakeries', { timeout, files: { 'photo.png': '\0' } });
    expect(end.stderr).toContain('No agent here can read photo.png (image/png): nothing was started.');
    expect([end.exitCode, end.page]).toEqual([1, '']);
  });

  test('one of two files that no agent can read, in the job’s verdict too', async () => {
    const files = { 'photo.png': '\0', 'hours.txt': 'We open at six.' };
    const { exitCode, summary, stderr } = await teams.ask('bakeries', { timeout, files });
    expect(stderr).toContain('photo.png');
    expect([exitCode, summary!.end]).toEqual([1, 'incomplete']);
  });

  test.runIf(isAsked('verbose'))('results that the lead could read only in part', async () => {
    const { exitCode, stdout, stderr } = await teams.ask('theatres', { timeout });
    expect([exitCode, stdout.length > verboseLength]).toEqual([1, true]);
    expect(stderr).toContain('exceeds the context window');
  });

  test.runIf(isAsked('overflowing'))('from overflowing models', async () => {
    const end = await teams.ask('railways', { timeout });
    expectNamed(end, 'railways');
    expectFewCalls(end, 'answered 500');
  });

  test('a reviewer that is never content reads the draft once', async () => {
    const end = await teams.ask('lighthouses', { timeout });
    expectWholeAnswer(end);
    const reviews = [...end.calls.values()].flat().filter(({ prompt }) => prompt.text.includes('{"verdict"'));
    expect(reviews).toHaveLength(1);
  });

  const broken = [
    ['failing', 'laundries', 'answered 500'],
    ['hanging', 'violins', 'sent nothing for'],
    ['useless', 'hospitals', 'declines instead of answering'],
  ] as const;
  const asked = broken.filter(([manner]) => isAsked(manner));
  test.each(asked)('from %s models, with which no member can lead', async (_manner, domain, why) => {
    const end = await teams.ask(domain, { timeout });
    expect(end.exitCode).toBe(1);
    expect(end.stderr).toContain(why);
    expectFewCalls(end, why);
  });
});

function expectNamed({ exitCode, stderr }: AskEnd, domain: string): void {
  expect(exitCode, stderr).toBe(1);
  expect(stderr).toMatch(new RegExp(`Missing: .*${domain}`));
}

/** Models that lead nowhere cost little, and their authors see why. */
function expectFewCalls({ calls, told }: AskEnd, why: string): void {
  for (const [name, made] of calls) expect(made.length, name).toBeLessThanOrEqual(callsMax);
  expect([...told.values()].flat().join('\n')).toContain(why);
}
