/** One check for every draft, and the answer as a stream. */
import { describe, expect, test } from 'vitest';
import { type AskInit, type Expert, runExpert } from '../../../client.ts';
import { pass } from '../../harness/flow-mesh.ts';
import { type Call, copiesOf, inTeamWorld, quoted, type TeamWorld, task } from './team-world.ts';

const faulty = 'The lease says "the tenant may leave at any time".\nMISSING: the notice period';
const sound = 'The lease runs for two years.';
const alone = { plan: { action: 'answer' } };
const delayMs = () => 2_000;

async function expectFaults({ ask, attach }: TeamWorld, more: Partial<AskInit> = {}) {
  const files = [await attach('lease.txt', sound)];
  const result = await ask('Answer these questions about the lease', { files, ...more });
  expect([result.end, result.open]).toEqual([
    'incomplete',
    ['Missing: the notice period (the team did not find it).'],
  ]);
  expect(result.view.team!.outcome!.notes).toEqual([
    'Not a quotation from the sources: “the tenant may leave at any time”',
  ]);
  expect(result.text).not.toContain('MISSING');
  return result;
}

describe('a reply with an invented quotation and a gap ends incomplete, with the same warning', () => {
  test('as a first draft', () =>
    inTeamWorld(
      { roles: copiesOf(1), delayMs, reply: ({ kind }) => (kind === 'plan' ? alone : faulty) },
      async (world) => {
        await expectFaults(world);
      },
    ));

  test('after a review', () => {
    function reply(call: Call) {
      if (call.kind === 'plan') return alone;
      if (call.kind === 'text') return quoted(call, 'concern') === undefined ? sound : faulty;
      return { verdict: quoted(call, 'the draft') === sound ? 'change' : 'accept', why: 'Quote the lease.' };
    }
    return inTeamWorld({ roles: copiesOf(2), delayMs, reply }, async (world) => {
      expect((await expectFaults(world, { review: true })).deliverable!.type).toBe('revise');
    });
  });

  test('after a vote on answers', () =>
    inTeamWorld({ roles: copiesOf(3), delayMs, reply: () => faulty }, async (world) => {
      expect((await expectFaults(world, { vote: 3 })).team.vote).toBeDefined();
    }));

  test('after a vote on a conflict that the lead loses', () => {
    function reply(call: Call) {
      const others = [...call.prompt.matchAll(/^(member-\d): /gm)].map(([, name]) =>
        task(name!, 'How long?'),
      );
      if (call.kind === 'plan') return { plan: { action: 'gather', tasks: others } };
      if (call.kind === 'ballot') return { choice: ['two years'], why: '' };
      if (quoted(call, 'question') !== undefined) return 'Some years.';
      return quoted(call, 'the team’s vote') ? faulty : 'One year.\nCONFLICT: one year [1] | two years [2]';
    }
    return inTeamWorld({ roles: copiesOf(3), delayMs, reply }, async (world) => {
      expect((await expectFaults(world)).team.vote!.outcome).toBe('two years');
    });
  });

  test('after an input was revised', () => {
    const clerk: Expert = {
      judge: () => ({ confidence: 0.9, offer: 'terms', provides: [{ id: 'terms', text: 'The terms' }] }),
      contribute({ mine: [own], standing }) {
        if (own === undefined) return [{ type: 'proposal', content: 'first terms', meets: ['terms'] }];
        const isDue = own.type === 'proposal' && standing.some(({ meets }) => meets.includes('team-answer'));
        return isDue ? [{ type: 'revise', supersedes: own.id, content: 'new terms', meets: ['terms'] }] : [];
      },
    };
    const reply = ({ kind, prompt }: Call) => {
      if (kind === 'plan') return alone;
      return prompt.includes('new terms') ? faulty : sound;
    };
    return inTeamWorld({ roles: copiesOf(1), delayMs, reply }, async (world) => {
      const agent = await world.join('clerk', 'Lists the terms of a lease');
      runExpert(agent, clerk);
      await pass(3_000);
      const { contributions } = await expectFaults(world, {
        only: [agent.did, world.agents.get('member-0')!.did],
      });
      expect(contributions.map(({ type }) => type)).toEqual(['revise', 'revise']);
    });
  });
});

test('the answer arrives while it is written, without its control lines, and a replaced draft is withdrawn', () => {
  async function reply(call: Call) {
    if (call.kind === 'plan') return alone;
    if (call.kind === 'review') {
      return { verdict: quoted(call, 'the draft') === 'One two.' ? 'change' : 'accept', why: 'More.' };
    }
    const pieces = quoted(call, 'concern')
      ? ['One', ' to', ' three.', '\nMISS', 'ING: four']
      : ['One', ' two.'];
    for (const piece of pieces) {
      call.onText!(piece);
      await pass(500);
    }
    return pieces.join('');
  }
  return inTeamWorld({ roles: copiesOf(2), delayMs, reply }, async ({ ask }) => {
    const events: string[] = [];
    const stream = {
      onText: (piece: string) => events.push(piece),
      onTextReset: () => events.push('(reset)'),
    };
    const { text } = await ask('Answer the question: how do I count?', { review: true, ...stream });
    expect(events).toEqual(['One', ' two.', '(reset)', 'One', ' to', ' three.']);
    expect(text).toBe('One to three.');
  });
});

test('a misspelt budget or a missing query is refused before any LLM call', () =>
  inTeamWorld({ roles: copiesOf(1), reply: () => sound }, async ({ ask, calls }) => {
    await expect(ask('Answer this', { budget: { token: 1 } as never })).rejects.toThrow('no limit "token"');
    await expect(ask(undefined as never)).rejects.toThrow('"query"');
    expect(calls).toEqual([]);
  }));

test('a job with a known team waits for neither the offer window nor the quiet period', () =>
  inTeamWorld(
    { roles: copiesOf(3), delayMs: () => 0, reply: ({ kind }) => (kind === 'plan' ? alone : 'Rome.') },
    async ({ ask }) => {
      // The clock is virtual, so this counts the job's waits and not the machine's speed.
      const { end, durationMs, spent } = await ask('Answer the question: what is the capital of Italy?');
      expect([end, spent?.calls]).toEqual(['complete', 2]);
      expect(durationMs).toBeLessThan(700);
    },
  ));
