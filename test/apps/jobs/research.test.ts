/** A lead with tools, on three peers in virtual time. The folders are in memory, and the LLMs are scripted. */
import { expect, test } from 'vitest';
import { cite, research, share } from './research-world.ts';
import { type Call, quoted, task } from './team-world.ts';

const lease = {
  'lease.pdf': ['The warehouse lease runs for 24 months.', 'Rent is 900 EUR.', 'The warehouse has a ramp.'],
};
const question = 'How long does the warehouse lease run?';

test('a lookup takes one call, and lists only the cited source, with how much of its file was read', () =>
  research(
    (call) => `For 24 months ${cite(call, '24')}.`,
    async ({ ask, calls }) => {
      await share('legal', lease);
      const { outcome, text } = await ask('How many months: the warehouse lease?');
      expect([outcome, calls.length]).toEqual(['answered', 1]);
      expect(text).toMatch(
        /^For 24 months \[1\]\.\n\nSources: \[1\] legal: lease.pdf, page 1\n\nRead \d of 3 passages of lease.pdf\. Other/,
      );
      expect(calls[0]!.prompt).toMatch(
        /^You answer.*\n\nToday is \d{4}-.*those of legal.*\[1\] legal: lease.pdf, page 1 \(2025-01-01\)/s,
      );
    },
  ));

test('the lead follows a name to another owner, and what its tools found is cited', () => {
  const reply = (call: Call) =>
    call.results.length === 0
      ? { tool: 'search_documents', input: { query: 'KV-2290 maker', owner: null } }
      : `Douro Works ${cite(call, 'Douro')} made the KV-2290 ${cite(call, 'accident')}.`;
  return research(reply, async ({ ask }) => {
    await share('safety', { 'report.pdf': ['The component that failed in the accident was valve KV-2290.'] });
    await share('buying', { 'parts.pdf': ['Maker of KV-2290: Douro Works.'] });
    const { end, text } = await ask('Who made the component that failed in the accident?');
    expect(end).toBe('complete');
    expect(text).toMatch(
      /^Douro Works \[1\] made the KV-2290 \[2\]\.\n\nSources: \[1\] buying: parts.pdf, page 1; \[2\] safety: report/,
    );
  });
});

test('a later document reaches the lead, and the answer names the one that it replaces', () => {
  const reply = (call: Call) =>
    `45 days ${cite(call, '45')}.\nCONFLICT: 45 days ${cite(call, '45')} | 120 days ${cite(call, '120')}`;
  return research(reply, async ({ ask, calls }) => {
    await share('legal', {
      'acme.pdf': ['The notice period for Acme under the supply contract is 120 days.'],
    });
    await share('mail', { 'letter.pdf': ['Notice to Acme is now 45 days.'] }, '2025-06-01');
    const { end, text, team } = await ask('Acme supply contract: notice period?');
    expect([end, calls.length, team.conflicts[0]!.sides.length]).toEqual(['complete', 1, 2]);
    expect(text).toContain(
      '45 days [1].\n\nThe sources disagree. This answer follows 45 days [1], not 120 days [2].',
    );
  });
});

test('an answer that leaves out an amendment says so', () =>
  research(
    (call) => `120 days ${cite(call, '120')}.`,
    async ({ ask, calls }) => {
      const texts = {
        'acme.pdf': ['The notice period for Acme is 120 days.'],
        'new.pdf': ['Notice to Acme: 45 days.'],
      };
      await share('legal', texts, undefined, {
        'acme.pdf': ['Agreement with Acme', '2024-01-01'],
        'new.pdf': ['Amendment: Acme', '2025-01-01'],
      });
      expect((await ask('Acme: notice period?')).text).toContain(
        'new.pdf is later than acme.pdf and may replace it',
      );
      expect(calls[0]!.prompt).toContain('[2] is later than [1]');
    },
  ));

test('an answer that repeats a source without citing it gets that citation', () =>
  research(
    () => 'The notice period is ninety days.',
    async ({ ask }) => {
      await share('legal', { 'acme.pdf': ['The notice period for Acme is ninety days.'] });
      expect(await ask('Acme: notice period?')).toMatchObject({
        outcome: 'answered',
        text: expect.stringContaining('ninety days [1].\n\nSources: [1] legal: acme.pdf'),
      });
    },
  ));

test.each([
  ['(1250.50-80) * 12', undefined],
  ['2026-10-14 - 45 days', '45'],
])('the calculation %s is checked against the sources', (expression, invented) =>
  research(
    ({ results }) =>
      results.length === 0
        ? { tool: 'calculate', input: { expression } }
        : `It is ${/= (\S+)\n/.exec(results[0]!)![1]} ${/\[\d+\]/.exec(results[0]!)![0]}.`,
    async ({ ask }) => {
      await share('legal', {
        'acme.pdf': ['From 14 October 2026, Acme pays 1,250.50 EUR a month, and 80 EUR for heat.'],
      });
      const { text } = await ask('Acme pays?');
      expect([text.includes('calculation'), /from no source: (\d+)/.exec(text)?.[1]]).toEqual([
        true,
        invented,
      ]);
    },
  ),
);

test.each([
  ['is repaired', 'For 24 months [1].', /^For 24 months \[1\]\.\n\nSources: [^\n]*\n\nRead [^\n]*$/],
  [
    'is marked if it stays',
    'For 48 months [1][7].',
    /^For 48 months \[1\]\[\?\]\. \*\(unsupported\)\*.*No such source.*Not in the cited source: 48/s,
  ],
  [
    'is marked in the first draft if the repair is worse',
    'For 48 months [1][7]. Rent is 5 EUR [1]. It began in 1999 [1].',
    /^For 48 months \[1\]\[\?\]\. \*\(unsupported\)\*\n\nSources/,
  ],
])('a changed number %s', (_, second, expected) =>
  research(
    ({ turns }) => (turns?.length ? second : 'For 48 months [1][7].'),
    async ({ ask, calls }) => {
      await share('legal', lease);
      const { text, outcome } = await ask(question);
      expect([text, outcome]).toEqual([
        expect.stringMatching(expected),
        text.includes('48') ? 'partial' : 'answered',
      ]);
      expect(calls.map(({ turns }) => turns?.[0]?.feedback?.includes('source: 48'))).toEqual([
        undefined,
        true,
      ]);
    },
  ),
);

test.each([
  ['I cannot tell.', true, 'incomplete', 'not-found'],
  ['I cannot tell.', false, 'incomplete', 'not-found'],
  ['No document says.\nMISSING: the term', true, 'incomplete', 'not-found'],
  ['For 24 months [1].\nMISSING: the start', true, 'incomplete', 'partial'],
  ['For 24 months.', false, 'complete', 'answered'],
  ['Most run for 5 years.\nGENERAL', true, 'complete', 'answered'],
])('the reply %j (with tools: %s) ends %s and %s', (text, hasTools, end, outcome) =>
  research(
    () => text,
    async ({ ask }) => {
      await share('legal', lease);
      expect(await ask(question)).toMatchObject({ end, outcome });
    },
    { hasTools },
  ),
);

test('if no passage is relevant, the lead gets the nearest ones with a warning', () =>
  research(
    (call) => `At the footbridge ${cite(call, 'footbridge')}.`,
    async ({ ask, calls }) => {
      await share('safety', { 'fire.pdf': ['In a fire, the assembly point is the footbridge.'] });
      const { end, text } = await ask('Where do we gather if the fire alarm goes?');
      expect([end, text.includes('Nothing relevant')]).toEqual(['complete', false]);
      expect(calls.at(-1)!.prompt).toContain('match only weakly');
    },
  ));

test('earlier turns reach the LLM as chat turns', () =>
  research(
    (call) => `900 EUR ${cite(call, '900')}.`,
    async ({ ask, calls }) => {
      await share('legal', lease);
      const conversation = [
        { role: 'user', text: question },
        { role: 'assistant', text: 'For 24 months [1].\n\nSources: [1] legal' },
      ] as const;
      expect((await ask('And the rent?', { conversation })).end).toBe('complete');
      expect(calls[0]!.history).toEqual([conversation[0], { role: 'assistant', text: 'For 24 months.' }]);
    },
  ));

test('a failed subtask is planned again, a member leads others, and the passages of members are cited', () => {
  const roles = {
    writer: { can: 'Writes reports' },
    lawyer: { can: 'Knows the law' },
    clerk: { can: 'Files papers' },
  };
  function reply(call: Call) {
    const own = quoted(call, 'your task');
    if (call.kind === 'plan') return { plan: { action: 'split', tasks: [task('lawyer', 'Guess the rent')] } };
    if (quoted(call, 'failed')) {
      return { replan: [{ replaces: 1, agent: 'writer', task: 'Have the rent looked up' }] };
    }
    if (own === 'Guess the rent') return 'CANNOT guess';
    if (own === 'Have the rent looked up') {
      return call.results.length
        ? 'Done.'
        : { tool: 'delegate', input: { tasks: [{ agent: 'clerk', task: 'Read page 2' }] } };
    }
    if (own === undefined) return `The rent is 900 EUR ${cite(call, 'Rent is 900')}.`;
    return call.results.length
      ? `It is 900 ${cite(call, '900')}.`
      : { tool: 'read_document', input: { file: 'lease.pdf', page: 2 } };
  }
  return research(
    reply,
    async ({ ask }) => {
      await share('legal', lease);
      const { end, text, team } = await ask('Write a report on our costs');
      expect([end, team.coalition.map(({ doneBy }) => doneBy)]).toEqual(['complete', [undefined, 'writer']]);
      expect(text).toContain('The rent is 900 EUR [1].\n\nSources: [1] legal: lease.pdf, page 2\n');
    },
    { roles, reply },
  );
});

test('a tool call that arrives as text is run, and may name its file as a source’s label does', () => {
  const written =
    '{"name": "read_document", "arguments": {"file": "legal-0: lease.pdf", "page": 2}}\nIt is 5 EUR.';
  const reply = (call: Call) => (call.results.length === 0 ? written : `It is 900 EUR ${cite(call, '900')}.`);
  return research(reply, async ({ ask }) => {
    await share('legal-0', lease);
    expect((await ask(question)).text).toMatch(
      /^It is 900 EUR \[1\]\.\n\nSources: \[1\] legal-0: lease.pdf, page 2/,
    );
  });
});

const echo =
  'I see you have clarified the format. I will cite the numbered sources in every sentence, and answer the request first [1].';

test('if no passage matches, an answer from the LLM’s own knowledge takes one call and has a warning', () =>
  research(
    () => 'Paris.',
    async ({ ask, calls }) => {
      await share('legal', lease);
      const { outcome, text } = await ask('What is the capital of France?');
      expect([outcome, calls.filter(({ kind }) => kind !== 'plan').length]).toEqual(['answered', 1]);
      expect(text).toMatch(
        /^Paris\.\n\nThis answer does not come from the shared documents\..*may have invented/,
      );
    },
  ));

test.each([
  ['first', [echo, echo], 'not-found', /^I see/],
  ['first, with GENERAL', [`${echo}\nGENERAL`, `${echo}\nGENERAL`], 'not-found', /^I see/],
  [
    'as the repair',
    ['For 48 months [1].', 'Thanks, I understand the format now and will follow those guidelines [1].'],
    'partial',
    /^For 48/,
  ],
])('a reply about our rules is no answer if it comes %s', (_, replies, outcome, text) =>
  research(
    ({ turns = [] }) => replies[turns.length]!,
    async ({ ask }) => {
      await share('legal', lease);
      expect(await ask(question)).toMatchObject({ outcome, text: expect.stringMatching(text) });
    },
  ),
);

test('the result of a tool may be quoted, and a page in the middle is not called the end', () =>
  research(
    (call) =>
      call.results.length === 0
        ? { tool: 'read_document', input: { file: 'lease.pdf', page: 2 } }
        : `Rent is 900 EUR ${cite(call, '900').replace('[', '【').replace(']', '】')}. The tool says "The file has other parts".`,
    async ({ ask, calls }) => {
      await share('legal', lease);
      expect((await ask(question)).text).toMatch(
        /^Rent is 900 EUR \[1\]\. The tool[^\n]*parts"\.\n\nSources/,
      );
      expect(calls.map(({ results }) => results.join().includes('This is the end'))).toEqual([false, false]);
    },
  ));

test.each([
  [
    'answers from the passages',
    'It runs for 24 months.',
    '',
    [false],
    /^It runs for 24 months\./,
    'answered',
  ],
  [
    'gets tools if that fails',
    'I cannot tell.',
    'For 24 months [1].',
    [false, true],
    /^For 24 months \[1\]/,
    'answered',
  ],
  [
    'is not asked for a repair',
    'I cannot tell.',
    'For 48 months [1].',
    [false, true],
    /^I cannot tell/,
    'not-found',
  ],
])('a small LLM %s', (_, short, long, withTools, text, outcome) =>
  research(
    ({ prompt }) => (prompt.startsWith('You answer from shared') ? long : short),
    async ({ ask, calls }) => {
      await share('legal', lease);
      expect(await ask(question)).toMatchObject({ outcome, text: expect.stringMatching(text) });
      expect(calls.map(({ tools = [] }) => tools.some(({ name }) => name === 'read_document'))).toEqual(
        withTools,
      );
    },
    { size: 3e9 },
  ),
);

test.each([
  ['Where do we gather if the fire alarm goes?', 'At the footbridge.', 1, 'fire.pdf'],
  [
    'Which river does the fire brigade of Paris use?',
    'The Seine.',
    2,
    'does not come from the shared documents',
  ],
])('a small LLM tries weak matches without a plan: %s', (query, reply, callCount, note) =>
  research(
    () => reply,
    async ({ ask, calls }) => {
      await share('safety', {
        'fire.pdf': ['In a fire, the assembly point is the footbridge by the river.'],
      });
      const { outcome, text } = await ask(query);
      expect([outcome, calls.length, text]).toEqual(['answered', callCount, expect.stringContaining(note)]);
    },
    { size: 3e9 },
  ),
);

test('a file that matches only weakly gets a free place in the first prompt', () =>
  research(
    (call) => `For 24 months ${cite(call, '24')}.`,
    async ({ ask, calls }) => {
      await share('legal', {
        'lease.pdf': ['The warehouse lease runs for 24 months.'],
        'minutes.pdf': ['The van needs tyres. We move out two months early.'],
      });
      await ask('How many months: the warehouse lease?');
      expect(calls[0]!.prompt).toContain('We move out');
    },
  ));

test('an LLM that does not answer is a failure, and says nothing about the documents', () =>
  research(
    () => Promise.reject(new Error('connect ECONNREFUSED')),
    async ({ ask }) => {
      await share('legal', lease);
      expect((await ask(question)).outcome).toBe('failed');
    },
  ));
