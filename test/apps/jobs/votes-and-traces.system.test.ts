/** Votes on independent answers, and work that members divide by traces. */
import { expect, test } from 'vitest';
import type { VoteFault } from '../../../node/runtime/decisions/index.ts';
import type { Sha256 } from '../../../protocol/brand.ts';
import { verifyAgreement } from '../../../protocol/consensus/index.ts';
import type { TeamNote } from '../../../protocol/job/messages.ts';
import { pass } from '../../harness/flow-mesh.ts';
import { copiesOf, inTeamWorld, quoted } from './team-world.ts';

interface Agreement {
  readonly roster: object;
  readonly messages: readonly { readonly proposed: { readonly value: object } }[];
}

test('a majority of equal answers is signed without a further call, and the reply is not rewritten', () =>
  inTeamWorld(
    { roles: copiesOf(5), reply: ({ by }) => (by < 'member-3' ? 'Six sevens.\n**42**' : `I guess.\n${by}`) },
    async ({ ask, calls }) => {
      const { end, text } = await ask('What is 6 times 7?', { vote: 5 });
      expect([end, calls.length]).toEqual(['complete', 5]);
      expect(text).toMatch(/^Six sevens\.\n\*\*42\*\*\n\nVote: .*\(3 votes.*Dissent: “member-3” \(1 vote;/s);
      await expect(ask('And 7 times 8?', { vote: 6 })).rejects.toThrow('needs 6 LLM agents, and 5 bid');
    },
  ));

test('without such a majority the voters read all answers, and a killed voter is not waited for', () =>
  inTeamWorld(
    {
      roles: copiesOf(4),
      reply: (call) =>
        call.kind === 'ballot'
          ? {
              choice: [
                quoted(call, 'its options')!
                  .split('\n')
                  .find((line) => line.includes('Rome')),
              ],
              why: '',
            }
          : ['Milan', 'It is Rome', 'Rome, of course', 'Turin'][Number(call.by.at(-1))]!,
    },
    async ({ ask, calls, killAgent }) => {
      const asked = ask('What is the capital of Italy?', { vote: 4 });
      while (!calls.some(({ kind }) => kind === 'ballot')) await pass(100);
      killAgent('member-3');
      const { end, text, durationMs } = await asked;
      expect([end, text.split('\n')[0], durationMs < 300_000]).toEqual(['complete', 'It is Rome', true]);
    },
  ));

test('a tied vote makes the job incomplete', () =>
  inTeamWorld(
    {
      roles: copiesOf(3),
      reply: ({ kind, by }) => (kind === 'ballot' ? { choice: [by], why: '' } : by),
    },
    async ({ ask }) => {
      const { end, text } = await ask('Who is right?', { vote: 3 });
      expect([end, text]).toEqual(['incomplete', expect.stringContaining('Dissent: “member-1” (1 vote')]);
    },
  ));

test('with 2 of 7 voters equivocating, all honest nodes hold the same certificate', () => {
  const voteFault: VoteFault = ({ toIndex, message, sign }) => {
    if (message.type !== 'vote') return undefined;
    const { sig: _, ...vote } = message.vote;
    return {
      type: 'vote',
      vote: sign({ ...vote, value: toIndex % 2 ? null : ('f'.repeat(64) as Sha256), validRound: -1 }),
    };
  };
  const peers = { 5: { voteFault }, 6: { voteFault } };
  const reply = ({ by }: { by: string }) => (by < 'member-5' ? '42' : '13');
  return inTeamWorld({ roles: copiesOf(7), nodeCount: 7, peers, reply }, async ({ ask, agents, world }) => {
    const held = new Map<string, Agreement>();
    const published = new Map<string, unknown>();
    for (const [name, agent] of [...agents].slice(0, 5)) {
      agent.on(
        'event',
        (_, event) => event.kind === 'decided' && held.set(name, event.certificate as Agreement),
      );
      for (const event of ['message', 'sent'] as const) {
        agent.on(event, (message: object) => {
          const verdict = (message as { content?: { team?: TeamNote } }).content?.team?.verdict;
          if (verdict !== undefined) published.set(name, verdict.certificate);
        });
      }
    }
    const { end, team } = await ask('What is 6 times 7?', { vote: 7, isByzantine: true });
    expect([end, team.vote?.rule, team.vote?.outcome]).toEqual(['complete', 'byzantine', '42']);
    expect(team.vote!.options[0]!.voters.length).toBeGreaterThanOrEqual(3);
    expect(verifyAgreement(world.agentKeys, team.vote!.certificate).ok).toBe(true);
    expect([...published.values()]).toEqual(Array(5).fill(team.vote!.certificate));
    // Each node also has its own proof of the decision, which may contain a different quorum of signatures.
    const agreed = [...held.values()].map(({ roster, messages }) =>
      JSON.stringify([roster, messages[0]!.proposed.value]),
    );
    expect([agreed.length, new Set(agreed).size]).toEqual([5, 1]);
  });
});

test('eight members work off 200 items by traces, with one slow and one killed', () => {
  const itemMs = (by: string) => (by === 'member-6' ? 10_000 : 2_000);
  const killAtMs = 15_000;
  return inTeamWorld(
    {
      roles: copiesOf(8),
      delayMs: ({ by }) => itemMs(by),
      reply: (call) => `done ${quoted(call, 'tickets.txt')}`,
    },
    async ({ ask, attach, calls, killAgent }) => {
      const tickets = Array.from({ length: 200 }, (_, at) => `ticket ${at}`);
      const asked = ask('Close it', {
        each: 'line',
        files: [await attach('tickets.txt', tickets.join('\n'))],
      });
      await pass(killAtMs);
      killAgent('member-3');
      const { end, text, durationMs, team } = await asked;
      expect(end).toBe('complete');
      expect(text.match(/(?<=done )ticket \d+/g)).toEqual(tickets);
      expect(calls.length).toBeLessThan(210);
      // Ideal: all work without a pause from the first moment, the killed member until it dies. Times are virtual.
      const idealMs = (200 - killAtMs / 2_000) / (6 / 2_000 + 1 / 10_000);
      expect(team.traces.items).toHaveLength(8);
      expect(durationMs / idealMs).toBeLessThan(1.3);
    },
  );
});

test('a long attachment is read in sections, all of them', () =>
  inTeamWorld(
    {
      roles: copiesOf(2),
      delayMs: () => 2_000,
      reply: ({ kind, prompt }) =>
        kind === 'plan' ? { plan: { action: 'answer' } } : (/The code is \d+/.exec(prompt)?.[0] ?? 'NOTHING'),
    },
    async ({ ask, attach }) => {
      const files = [
        await attach('log.txt', `${'Nothing happened today.\n'.repeat(2_000)}The code is 4711.`),
      ];
      const { end, text } = await ask('What is the code?', { files });
      expect([end, text]).toEqual([
        'complete',
        expect.stringMatching(/^The code is 4711.*log.txt, section 7$/s),
      ]);
    },
  ));
