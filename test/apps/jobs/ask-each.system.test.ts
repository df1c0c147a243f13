/** One question for many files, which the members divide. */
import { expect, test } from 'vitest';
import { pass } from '../../harness/flow-mesh.ts';
import { research, share } from './research-world.ts';
import { type Call, copiesOf, quoted, type TeamWorld } from './team-world.ts';

async function askEach(memberCount: number, fileCount: number, victim?: string) {
  const contracts = Array.from({ length: fileCount }, (_, at) => [
    `contracts/${at}.pdf`,
    ['A contract.', at % 50 ? 'It ends.' : `It renews for ${at + 7} weeks.`],
  ]);
  function reply(call: Call) {
    const file = quoted(call, 'contracts/');
    // One member's LLM misreads a number.
    if (file !== undefined) return /It renews.*/.exec(file.replace('for 57', 'for 75'))?.[0] ?? 'NOTHING';
    if (call.results.length === 0) {
      return { tool: 'ask_each', input: { question: 'Does it renew?', path: 'contracts' } };
    }
    return [...call.results[0]!.matchAll(/^`+ (\[\d+\]).*\n(.*)/gm)]
      .map(([, number, text]) => `- ${text} ${number}`)
      .join('\n');
  }
  let result!: Awaited<ReturnType<TeamWorld['ask']>>;
  await research(
    reply,
    async ({ ask, calls, killAgent }) => {
      await share('legal', Object.fromEntries(contracts));
      const asked = ask('Which contracts renew?');
      while (victim !== undefined && calls.filter(({ by }) => by === victim).length < 10) await pass(500);
      if (victim !== undefined) killAgent(victim);
      result = await asked;
    },
    { roles: copiesOf(memberCount) },
  );
  return result;
}

test('ask_each reads 200 files although a member is killed, and a misread number is not passed off as cited', async () => {
  const { end, text, team } = await askEach(3, 200, 'member-2');
  expect([end, team.coverage, team.sources.length]).toEqual([
    'incomplete',
    'Read 200 of 200 files whole.',
    4,
  ]);
  expect(team.warnings).toEqual(['Not in the cited source: 75']);
  expect(text).toContain('It renews for 157 weeks.');
});

test('ask_each is at least 2.4 times as fast with three LLMs as with one, in virtual time', async () => {
  const one = await askEach(1, 60);
  const three = await askEach(3, 60);
  expect(one.durationMs / three.durationMs).toBeGreaterThan(2.4);
});

test('the lead reads a few short files itself, and only a long one costs a call', () =>
  research(
    (call) => {
      if (quoted(call, 'long.pdf') !== undefined) return 'NOTHING';
      if (call.results.length === 0) return { tool: 'ask_each', input: { question: 'Does it renew?' } };
      return `It renews for 7 weeks ${/(\[\d+\]).*\nA contract.\nIt renews/.exec(call.results[0]!)?.[1]}.`;
    },
    async ({ ask, calls }) => {
      const long = Array.from({ length: 8 }, () => 'The parties agree on many things. '.repeat(12));
      await share('legal', {
        'a.pdf': ['A contract.', 'It renews for 7 weeks.'],
        'b.pdf': ['It ends.'],
        'long.pdf': long,
      });
      expect((await ask('Which contracts renew?')).text).toMatch(
        /Sources: \[1\] legal: a.pdf\n\nRead 3 of 3 files whole.$/,
      );
      expect(calls.filter(({ prompt }) => prompt.includes('You read one file'))).toHaveLength(1);
    },
  ));
