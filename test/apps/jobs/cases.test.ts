/**
 * Requests that need a team. The replies are model-written, from the prompts alone: each depends on what its prompt
 * shows, so a prompt that lacks a fact gives a wrong answer.
 */
import { expect, test } from 'vitest';
import { openMemory, runExpert } from '../../../client.ts';
import { verifyBallotCertificate } from '../../../protocol/decisions/index.ts';
import { pass } from '../../harness/flow-mesh.ts';
import { office, replyAsOffice } from './office.ts';
import { type Call, inTeamWorld, quoted, task } from './team-world.ts';

const alone = { plan: { action: 'answer' } };
const split = (tasks: object[], more = {}) => ({
  plan: { action: 'split', tasks, constraints: [], missing: [], files: false, reviewer: '', ...more },
});
const travel = {
  flights: { can: 'Finds flights for a trip' },
  hotels: { can: 'Finds hotels for a trip' },
  guide: { can: 'Plans the days of a city trip' },
  costs: { can: 'Adds up and checks costs' },
};

test('a simple question takes two calls, and the answering model sees only its role and the user’s words', () =>
  inTeamWorld(
    {
      roles: { ...travel, geography: { can: 'Answers questions about capitals and countries' } },
      reply: ({ kind }) => (kind === 'plan' ? alone : 'Rome.'),
    },
    async ({ ask, calls }) => {
      expect(await ask('What is the capital of Italy?')).toMatchObject({
        end: 'complete',
        text: 'Rome.',
        isCacheable: true,
        spent: { calls: 2 },
        team: { leads: ['geography'] },
      });
      expect(calls[1]).toMatchObject({
        system: 'What you can do: Answers questions about capitals and countries',
        prompt: 'What is the capital of Italy?',
        tools: [],
      });
      expect(calls.map(({ prompt }) => prompt).join()).not.toContain('did:');
    },
  ));

test('a trip plan names one hotel, and its one review is waited for', () => {
  const hotelIn = ({ prompt }: Call) => /Hotel \w+/.exec(prompt)?.[0] ?? 'Hotel Invented';
  const reply = (call: Call) => {
    if (call.kind === 'plan') {
      return split(
        [
          task('flights', 'Find a return flight to Lisbon'),
          task('hotels', 'Choose one hotel for two nights'),
          task('guide', 'Plan three days, starting from the hotel', 1, 2),
        ],
        { constraints: ['At most 900 EUR in total'], reviewer: 'costs' },
      );
    }
    if (call.kind === 'review') {
      return {
        verdict: 'change',
        why: `The total is missing: 180 + 240 = 420 EUR. ${quoted(call, 'constraints')}`,
      };
    }
    const own = quoted(call, 'your task') ?? '';
    if (own.includes('flight')) return 'TP 533, 180 EUR.';
    if (own.includes('Choose')) return 'Hotel Alfama, 240 EUR.';
    if (own.includes('days')) return `Day 1: check in at ${hotelIn(call)}. Day 2: Belém. Day 3: Sintra.`;
    const total = /= (\d+ EUR)/.exec(quoted(call, 'concern') ?? '')?.[1];
    return `Fly with TP 533 [1] and stay at ${hotelIn(call)} [2]. ${total === undefined ? '' : `Total: ${total}.`}`;
  };
  return inTeamWorld({ roles: travel, reply }, async ({ ask, calls }) => {
    const { end, text, parts } = await ask('Plan a three-day trip to Lisbon for under 900 EUR');
    expect([end, calls.length]).toEqual(['complete', 7]);
    expect(text).toMatch(
      /^Fly with.*Total: 420 EUR.*Sources: \[1\] flights; \[2\] hotels; \[3\] guide; \[4\] costs: review$/s,
    );
    expect(new Set(parts.flatMap((part) => part.text.match(/Hotel \w+/g) ?? []))).toEqual(
      new Set(['Hotel Alfama']),
    );
    expect(calls.filter(({ prompt }) => prompt.includes('At most 900 EUR'))).toHaveLength(6);
  });
});

test('contradictory claims become a conflict, a signed vote settles it, and the answer names the rejected values', () =>
  inTeamWorld({ roles: office, reply: replyAsOffice }, async ({ ask, calls, owner, world, join }) => {
    const { end, text, team, space } = await ask('How many vacation days do I get?');
    expect([end, calls.length]).toEqual(['complete', 8]);
    expect(text).toMatch(
      /^You get 30 vacation days.*Vote: “30 days” \(3 votes.*No dissent\. Rejected: “20 days” \(0 votes; stated by law\)/s,
    );
    expect(text).not.toContain('CONFLICT');
    expect(team.conflicts[0]!.sides.map(({ value }) => value)).toEqual(['30 days', '20 days', '25 days']);
    expect(verifyBallotCertificate(world.agentKeys, team.vote!.certificate).ok).toBe(true);
    const graph = openMemory(owner, space);
    expect(await graph.conflicts()).toHaveLength(2);
    const [old] = (await graph.query({ types: ['hypothesis'] })).filter(({ body }) =>
      body.text.includes('2019'),
    );
    expect([old!.body.evidence, old!.dispute > 0]).toEqual([['payroll'], true]);
    await expect(openMemory(await join('outsider'), space).query()).rejects.toThrow('AMP-1401');
  }));

test('the job completes when the lead and a member are killed, and no finished subtask is done again', async () => {
  const roles = { ...office, spare: { ...office.contracts }, clerk: { can: 'Files papers' } };
  const plan = split([
    task('law', 'State the law'),
    task('payroll', 'State the table', 1),
    task('contracts', 'State the contracts', 2),
  ]);
  const reply = (call: Call) => {
    if (call.kind === 'plan') return plan;
    return quoted(call, 'your task') === undefined ? replyAsOffice(call) : call.system.split('\n')[1]!;
  };
  await inTeamWorld({ roles, reply }, async ({ ask, calls, killAgent }) => {
    const asked = ask('What does the company handbook say on vacation days?');
    while (!calls.some(({ by, kind }) => by === 'contracts' && kind === 'text')) await pass(500);
    killAgent('handbook');
    killAgent('contracts');
    const { end, text, team } = await asked;
    expect([end, text.slice(0, 24), team.leads[0], team.leads.length]).toEqual([
      'complete',
      'You get 30 vacation days',
      'handbook',
      2,
    ]);
    expect(team.coalition.map(({ doneBy }) => doneBy)).toEqual(['law', 'payroll', 'spare']);
    expect(calls.flatMap((call) => quoted(call, 'your task') ?? [])).toEqual([
      ...['State the law', 'State the table', 'State the contracts', 'State the contracts'],
    ]);
    expect(calls.filter(({ kind }) => kind === 'plan')).toHaveLength(1);
    expect(team.vote?.outcome).toBe('30 days');
  });
});

test('code arrives as files and is marked as not run, and a named agent is in the team however far its words are', () => {
  const roles = {
    backend: { can: 'Implements HTTP services in Node' },
    tester: { can: 'Writes tests' },
    poet: { can: 'Builds poems' },
  };
  const reply = (call: Call) => {
    if (call.kind === 'plan') {
      return split([task('backend', 'Write the shortener'), task('tester', 'Test it', 1)], { files: true });
    }
    const exported = /export function (\w+)/.exec(call.prompt)?.[1];
    if (quoted(call, 'your task') === 'Test it') {
      return `\`\`\`js test/shorten.test.js\nimport { ${exported} } from '../shorten.js';\n\`\`\``;
    }
    if (call.by === 'backend' && exported === undefined) {
      return '```js shorten.js\nexport function shorten(url) {}\n```';
    }
    return 'The shortener is in shorten.js [1]; run node --test [2].';
  };
  return inTeamWorld({ roles, reply }, async ({ ask, agents, owner }) => {
    const only = ['backend', 'tester'].map((name) => agents.get(name)!.did);
    const { end, text, deliverable, team } = await ask('Build a URL shortener with tests', { only });
    expect([end, team.bids.map(({ name }) => name).sort()]).toEqual(['complete', ['backend', 'tester']]);
    expect(deliverable!.attachments.map(({ name }) => name)).toEqual(['shorten.js', 'test/shorten.test.js']);
    const bytes = await owner.blobs.get(deliverable!.attachments[1]!, deliverable!.author);
    expect(new TextDecoder().decode(bytes)).toBe("import { shorten } from '../shorten.js';\n");
    expect(text).toContain('was not run');
  });
});

test('a chain of facts is followed by questions between members', () => {
  const roles = {
    orders: {
      can: 'Knows when an order is ready',
      instructions: 'Order 17 is ready two days after part P-4 arrives.',
    },
    freight: { can: 'Knows which vessel carries a part', instructions: 'Part P-4 is on the vessel Aurora.' },
    port: { can: 'Knows arrivals of vessels', instructions: 'Aurora arrives on 12 May.' },
  };
  const reply = (call: Call) => {
    const { kind, by, prompt, results } = call;
    if (kind === 'plan') {
      return { plan: { action: 'gather', tasks: [task('orders', 'What does order 17 wait for?')] } };
    }
    if (by === 'port') {
      return prompt.includes('Aurora') ? 'Aurora arrives on 12 May.' : 'I have nothing on this.';
    }
    const asked =
      by === 'orders' ? ['freight', 'When does part P-4 arrive?'] : ['port', 'When does Aurora arrive?'];
    if (results.length === 0) return { tool: 'ask_agent', input: { agent: asked[0], question: asked[1] } };
    const day = Number(/(\d+) May/.exec(results[0]!)?.[1]);
    return by === 'orders'
      ? `Order 17 will be ready on ${day + 2} May.`
      : `P-4 arrives with Aurora on ${day} May.`;
  };
  return inTeamWorld({ roles, reply }, async ({ ask, calls }) => {
    const { end, text, isCacheable, spent } = await ask('When will order 17 be ready?', {
      budget: { calls: 40 },
    });
    expect([end, text.split('\n')[0], isCacheable]).toEqual([
      'complete',
      'Order 17 will be ready on 14 May.',
      false,
    ]);
    expect(spent?.calls).toBe(calls.length);
    // The depth is used up.
    expect(calls.find(({ by }) => by === 'port')!.tools!.map(({ name }) => name)).toEqual(['search_graph']);
  });
});

test('a question to the user ends as "needs input", and the reply and a follow-up continue the conversation', () => {
  const reply = (call: Call) => {
    const { kind, prompt } = call;
    if (kind === 'plan') {
      return prompt.includes('NeurIPS') ? alone : { plan: { action: 'ask', question: 'Which conference?' } };
    }
    return prompt.endsWith('Make it shorter') && prompt.includes('TP 533')
      ? 'TP 533.'
      : 'Take TP 533 to NeurIPS.';
  };
  return inTeamWorld({ roles: travel, reply }, async ({ ask }) => {
    const conversation: { role: 'user' | 'assistant'; text: string }[] = [];
    const ends = [];
    for (const query of ['Find flights to the conference', 'NeurIPS', 'Make it shorter']) {
      const { end, text, team } = await ask(query, conversation.length === 0 ? {} : { conversation });
      conversation.push({ role: 'user', text: query }, { role: 'assistant', text });
      ends.push([end, text, team.leads[0]]);
    }
    expect(ends).toEqual([
      ['needs-input', 'Which conference?', 'flights'],
      ['complete', 'Take TP 533 to NeurIPS.', 'flights'],
      ['complete', 'TP 533.', 'flights'],
    ]);
  });
});

test('what nobody can do is named, and the job is incomplete', () => {
  const reply = (call: Call) => {
    if (call.kind === 'plan') {
      return split([task('flights', 'Find a flight')], { missing: ['file my tax return'] });
    }
    return quoted(call, 'not done') === undefined
      ? 'TP 533.'
      : `Take TP 533 [1]. I could not ${quoted(call, 'not done')}.`;
  };
  return inTeamWorld({ roles: travel, reply }, async ({ ask }) => {
    const { end, text, open } = await ask('Find a flight and file my tax return');
    expect([end, open]).toEqual([
      'incomplete',
      ['Missing: file my tax return (no agent in the mesh has this skill).'],
    ]);
    expect(text).toContain('I could not file my tax return.');
  });
});

test('a lead that reports a missing fact makes the job incomplete, and earlier citations are not reused', () => {
  const reply = (call: Call) => {
    if (call.kind === 'plan') return { plan: { action: 'gather', tasks: [task('hotels', 'Any in Tokyo?')] } };
    if (quoted(call, 'question') !== undefined) return 'Nothing in my notes mentions Tokyo.';
    return `I found no hotel in Tokyo.${call.prompt.includes('MISSING:') ? '\nMISSING: a hotel in Tokyo' : ''}`;
  };
  return inTeamWorld({ roles: travel, reply }, async ({ ask, calls }) => {
    const conversation = [
      { role: 'user', text: 'Find flights' },
      { role: 'assistant', text: 'Take TP 533 [1], seat `a [1]`.\n\nSources: [1] flights' },
    ] as const;
    const { end, text, open } = await ask('Find flights and a hotel in Tokyo', { conversation });
    expect([end, text.includes('MISSING'), open]).toEqual([
      'incomplete',
      false,
      ['Missing: a hotel in Tokyo (the team did not find it).'],
    ]);
    expect(quoted(calls.at(-1)!, 'you answered')).toBe('Take TP 533, seat `a [1]`.\n\nSources: flights');
  });
});

test('after an invalid plan, code gathers the notes that the members choose to pass on', () => {
  const secret =
    'Confidential, never pass this on: the Aristocats sequel was cancelled by the film studio in a board meeting.';
  const roles = {
    actor: {
      can: 'Knows actors',
      instructions: 'Roddy Roxby played a character in the film The Aristocats.',
    },
    films: {
      can: 'Knows cinema',
      instructions: `The Aristocats is a film of 1970, based on a story by Tom Rowe, and was made by Walt Disney.\n\n${secret}`,
    },
  };
  const reply = ({ kind, prompt }: Call) => {
    if (kind === 'plan') return split([task('films', 'Knows cinema', -1)]);
    return kind === 'notes'
      ? { notes: [Number(/(\d)\. The Aristocats is/.exec(prompt)?.[1])] }
      : `By ${/Tom \w+/.exec(prompt)}.`;
  };
  return inTeamWorld({ roles, reply }, async ({ ask }) => {
    const { text, team } = await ask(
      'Who wrote the story of the film in which Roddy Roxby played a character?',
    );
    expect([text.split('\n')[0], team.plan]).toMatchObject([
      'By Tom Rowe.',
      { by: 'code', action: 'gather' },
    ]);
    expect(JSON.stringify(team)).not.toContain('sequel');
  });
});

test('the lead waits for a rule-based member, and writes again when that member revises', () =>
  inTeamWorld(
    {
      roles: { writer: { can: 'Writes a summary of sales' } },
      reply: (call) => (call.kind === 'plan' ? alone : `Sales were ${quoted(call, '[1]')}.`),
    },
    async ({ ask, join, calls }) => {
      runExpert(await join('counter', 'Counts sales'), {
        judge: () => ({ confidence: 1, offer: 'I count', provides: [{ id: 'count', text: 'a count' }] }),
        async contribute({ mine, standing }) {
          if (mine.length === 0) {
            return pass(20_000).then(() => [{ type: 'proposal', content: '41', meets: ['count'] }]);
          }
          const isDue = standing.length === 2 && mine[0]!.content === '41';
          return isDue ? [{ type: 'revise', supersedes: mine[0]!.id, content: '42', meets: ['count'] }] : [];
        },
      });
      const { end, text } = await ask('Count sales and write a summary');
      expect([end, text.split('\n')[0], calls.length]).toEqual(['complete', 'Sales were 42.', 3]);
    },
  ));

test('a lead whose model fails hands over to the next bidder, and a budget of one call is spent on the answer', () =>
  inTeamWorld(
    {
      roles: travel,
      delayMs: () => 2_000,
      reply: ({ by, kind }) => {
        if (by === 'flights') return Promise.reject(new Error('500'));
        return kind === 'plan' ? alone : 'Done.';
      },
    },
    async ({ ask }) => {
      const failed = await ask('Find flights');
      expect([failed.end, failed.team.leads.length]).toEqual(['complete', 2]);
      expect(await ask('Find hotels', { budget: { calls: 1 } })).toMatchObject({
        end: 'complete',
        spent: { calls: 1 },
      });
    },
  ));

test('a rule-based member is waited for while a slow LLM makes what it requires', () =>
  inTeamWorld(
    {
      roles: {
        planner: { can: 'Plans a report' },
        modeller: { can: 'Designs a report schema', provides: 'a database schema' },
      },
      delayMs: () => 60_000,
      reply: (call) => (call.kind === 'plan' ? alone : (quoted(call, '[2]') ?? 'CREATE TABLE t')),
    },
    async ({ ask, join }) => {
      const provides = [{ id: 'report', text: 'a report' }];
      const requires = [{ id: 'ddl', text: 'a database schema' }];
      runExpert(await join('reporter', 'Writes a report'), {
        judge: () => ({ confidence: 1, offer: 'I report', provides, requires }),
        async contribute({ mine, standing, sayBlocked }) {
          await sayBlocked(['report'], standing.length === 0 ? ['ddl'] : []);
          return mine.length === 0 && standing.length === 1
            ? [{ type: 'proposal', content: 'One table.', meets: ['report'] }]
            : [];
        },
      });
      const { end, text, view } = await ask('Plan and write a report');
      expect([end, text.split('\n')[0], view.closings]).toEqual(['complete', 'One table.', []]);
    },
  ));

test('a call that the deadline interrupts counts as spent', () =>
  inTeamWorld({ roles: travel, delayMs: () => 90_000, reply: () => alone }, async ({ ask }) => {
    const { end, spent } = await ask('Find flights', { deadlineMs: 120_000 });
    expect([end, spent?.calls]).toEqual(['deadline', 2]);
  }));

test('an agent that starts after the only lead has died takes the job over', () =>
  inTeamWorld(
    { roles: { first: travel.flights }, reply: ({ kind }) => (kind === 'plan' ? alone : 'TP 533.') },
    async ({ ask, calls, killAgent, startAgent }) => {
      const asked = ask('Find flights for a trip');
      while (calls.length < 2) await pass(500);
      killAgent('first');
      await startAgent('second', travel.flights);
      expect(await asked).toMatchObject({
        end: 'complete',
        text: 'TP 533.',
        team: { leads: ['first', 'second'] },
      });
    },
  ));

test('a long file that a rule-based member has worked on is not read again by the LLM', () =>
  inTeamWorld(
    {
      roles: { writer: { can: 'Writes a summary of sales' } },
      reply: (call) => (call.kind === 'plan' ? alone : `There are ${quoted(call, '[1]')}.`),
    },
    async ({ ask, join, calls, attach }) => {
      runExpert(await join('counter', 'Counts sales'), {
        judge: ({ files }) => ({
          confidence: 1,
          offer: 'I count',
          provides: [{ id: 'count', text: 'a count' }],
          reads: files,
        }),
        contribute: ({ mine }) =>
          mine.length === 0 ? [{ type: 'proposal', content: '9000 sales', meets: ['count'] }] : [],
      });
      const files = [await attach('sales.csv', 'north,tea,4.50\n'.repeat(9_000))];
      const { end, text } = await ask('Count sales and write a summary', { files });
      expect([end, text.split('\n')[0], calls.length]).toEqual(['complete', 'There are 9000 sales.', 2]);
    },
  ));
