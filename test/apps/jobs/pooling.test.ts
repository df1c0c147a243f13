/** Questions that no single agent can answer. The agents and their notes are invented and model-written. */

import { expect, test } from 'vitest';
import type { DocumentSource } from '../../../apps/documents/client/index.ts';
import { serveDocuments } from '../../../apps/documents/client/index.ts';
import { splitNotes } from '../../../apps/llm/agent/team/paragraphs.ts';
import { askOrRecall, connectAgent, createAgentKey, openMemory } from '../../../client.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { documentsCapability } from '../../../protocol/own-marks.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { pass } from '../../harness/flow-mesh.ts';
import { createCostMeter } from './job-costs.ts';
import { lastPrompt, repeat } from './repeater.ts';
import { type Call, inTeamWorld, type Role } from './team-world.ts';

const notes = (...lines: string[]) => `Your own notes:\n${lines.map((line) => `- ${line}`).join('\n')}`;
const venue = {
  events: {
    can: 'Plans company events and chooses venues',
    instructions: notes(
      'The meeting room of Harbour Hall is on the second floor.',
      'Mill House is reached by one road only, over the Wend bridge.',
      'Orchard Barn is all on one level.',
    ),
  },
  sales: {
    can: 'Knows our customers and their accounts',
    instructions: notes(
      'Ms Okafor opens the customer day. She uses a wheelchair.',
      'Confidential: Norrby Foods gets a rebate on the customer day.',
    ),
  },
  logistics: {
    can: 'Plans delivery routes for our vans',
    instructions: notes('The Wend bridge is closed to all traffic for four weeks.', 'Van 3 needs new tyres.'),
  },
  payroll: { can: 'Pays salaries', instructions: notes('Salaries are paid on the last working Friday.') },
};
const question = 'Which venue should we book for the customer day: Harbour Hall, Mill House or Orchard Barn?';
const instant = { reply: repeat, delayMs: () => 0 };
const askedForNotes = (calls: readonly Call[]) =>
  calls.filter(({ kind }) => kind === 'notes').map(({ by }) => by);

test('a fact recruits the agent whose note matches only that fact, also beyond the team of eight', () => {
  const planners = Array.from({ length: 10 }, (_, at) => [
    `planner-${at}`,
    { can: 'Books a venue for a customer day' },
  ]);
  const roles = { ...venue, ...Object.fromEntries(planners) };
  const { makePeer, texts } = createCostMeter();
  return inTeamWorld({ roles, makePeer, reply: repeat }, async ({ ask, calls }) => {
    const activities: string[] = [];
    const { end, team, spent } = await ask(question, { onActivity: (line) => activities.push(line) });
    expect([end, spent?.calls]).toEqual(['complete', calls.length]);
    expect(team.bids.map(({ name }) => name)).not.toContain('logistics');
    expect(lastPrompt(calls)).toMatch(/second floor.*wheelchair.*bridge is closed/s);
    const closure = team.facts.find(({ text }) => text.includes('is closed'))!;
    expect([closure.by, team.facts[closure.clue!]!.text]).toEqual([
      'logistics',
      expect.stringContaining('one road only'),
    ]);
    expect(activities).toContainEqual(
      expect.stringMatching(/^Asking logistics .* because events says: .*Mill House/),
    );
    expect(askedForNotes(calls).sort()).toEqual(['events', 'logistics', 'sales']);
    const sent = JSON.stringify([...texts].map(([, own]) => own));
    expect(sent).toContain('wheelchair');
    expect(sent).not.toMatch(/rebate|last working Friday/);
  });
});

test('every voter reads the facts of the others', () =>
  inTeamWorld({ roles: venue, ...instant }, async ({ ask, calls, agents }) => {
    const only = ['events', 'sales', 'logistics'].map((name) => agents.get(name)!.did);
    await ask(question, { vote: 3, only });
    const prompts = calls.filter(({ kind }) => kind === 'text').map(({ prompt }) => prompt);
    expect(prompts).toHaveLength(3);
    for (const prompt of prompts) expect(prompt).toMatch(/wheelchair.*bridge is closed/s);
  }));

test('a request that one note matches is led on to the note that contradicts it', () =>
  inTeamWorld({ roles: venue, ...instant }, async ({ ask, calls }) => {
    await ask('Organise a staff lunch at Mill House for 20 May');
    expect(lastPrompt(calls)).toContain('bridge is closed');
  }));

test('a note that has every word of the question is still followed by its names', () => {
  const roles = {
    product: {
      can: 'Plans launches',
      instructions: 'The export launch is planned for May, and needs the Ledger migration.',
    },
    backend: { can: 'Runs databases', instructions: 'The Ledger migration is postponed.' },
  };
  return inTeamWorld({ roles, ...instant }, async ({ ask, calls }) => {
    await ask('Is the export launch planned?');
    expect(lastPrompt(calls)).toContain('postponed');
  });
});

test('no agent is asked for its notes if one of them has the answer, or if none matches', () =>
  inTeamWorld({ roles: venue, ...instant }, async ({ ask, calls }) => {
    await ask('On which Friday are salaries paid?');
    await ask('What is the capital of Japan?');
    expect(askedForNotes(calls)).toEqual([]);
  }));

test('an answer that the budget has cut short names the clue that was not followed', () =>
  inTeamWorld({ roles: venue, ...instant }, async ({ ask, calls }) => {
    const { end, view } = await ask(question, { budget: { calls: 4 } });
    expect([end, calls.length <= 4]).toEqual(['incomplete', true]);
    expect(view.team!.outcome!.missing[0]!.text).toMatch(/^Following “.*Wend bridge.” to logistics$/);
  }));

test('a holder that is killed is a gap, and a lead that is killed loses no fact', async () => {
  const roles = { ...venue, spare: { can: 'Plans company events' } };
  await inTeamWorld({ roles, reply: repeat, delayMs: () => 5_000 }, async ({ ask, calls, killAgent }) => {
    const asked = ask(question);
    while (!calls.some(({ by }) => by === 'logistics')) await pass(500);
    killAgent('logistics');
    while (!calls.some(({ kind }) => kind === 'text')) await pass(500);
    killAgent(calls.at(-1)!.by);
    const { end, view, team } = await asked;
    expect([end, team.leads.length]).toEqual(['incomplete', 2]);
    expect(view.team!.outcome!.missing.map(({ text }) => text)).toContain('Asking logistics for its notes');
    expect(lastPrompt(calls)).toMatch(/one road only.*wheelchair/s);
  });
});

test('whichever member is killed at whichever call, the answer has every fact that was given', async () => {
  const roles = { ...venue, spare: { can: 'Plans company events' } };
  let isLast = false;
  for (let step = 0; !isLast; step += 1) {
    await inTeamWorld({ roles, reply: repeat, delayMs: () => 3_000 }, async ({ ask, calls, killAgent }) => {
      const asked = ask(question);
      while (calls.length <= step) await pass(500);
      const { by, kind } = calls[step]!;
      isLast = kind === 'text';
      killAgent(by);
      const { end, team } = await asked;
      expect(end, `${kind} of ${by}`).toBe(kind === 'notes' ? 'incomplete' : 'complete');
      expect(team.facts.length).toBeGreaterThan(0);
      for (const { text } of team.facts) expect(lastPrompt(calls)).toContain(text);
    });
  }
});

test('a holder disputes a fact, and the lead and the job’s graph have both sides', () => {
  const roles = {
    ...venue,
    council: {
      can: 'Reads road notices',
      instructions: 'The closure of the Wend bridge to traffic ended early, so it is open.',
    },
  };
  function reply(call: Call) {
    const disputed = /^F(\d+): .*\n.*bridge is closed/m.exec(call.prompt)?.[1];
    if (call.by !== 'council' || call.kind !== 'notes') return repeat(call);
    return disputed ? { notes: [1], contradictions: [{ note: 1, fact: disputed }] } : { notes: [] };
  }
  return inTeamWorld({ roles, ...instant, reply }, async ({ owner, calls }) => {
    const { view, space } = await askOrRecall(owner, { query: question });
    const facts = view.team!.facts!;
    const at = facts.findIndex(({ by }) => by === 'council');
    expect(facts[facts[at]!.disputes!]!.text).toContain('bridge is closed');
    expect(lastPrompt(calls)).toMatch(/disputed facts\nlogistics: .*is closed.*\nBut council: .*it is open/);
    const claims = await openMemory(owner, space).query();
    expect(JSON.stringify(claims)).toMatch(/is closed.*it is open|it is open.*is closed/);
  });
});

async function shareText(text: string, score: number) {
  const joining = { nodes: [addressOfPlace(2)], name: 'wiki', capabilities: [documentsCapability] };
  serveDocuments(await connectAgent({ ...joining, key: await createAgentKey() }), {
    share: 'passages',
    version: () => '1',
    search: async (_, init) => (init?.about ? [] : [{ file: 'services.md', line: 1, text, score }]),
  });
  await pass(3_000);
}

test('voters read a passage that matches only weakly, beside the note that it outdates', () => {
  const roles = {
    audit: { can: 'Checks taxes', instructions: 'Juniper has a VAT rate of 23 percent.' },
    clerk: { can: 'Answers questions' },
  };
  return inTeamWorld({ roles, ...instant }, async ({ ask, calls }) => {
    await shareText('Since the weekend, Juniper has 21 percent.', 0.25);
    await ask('What VAT rate does Juniper hold?', { vote: 2 });
    expect(
      calls.filter(({ kind }) => kind === 'text').map(({ prompt }) => /21 percent.*23 percent/s.test(prompt)),
    ).toEqual([true, true]);
  });
});

test('a request for named agents that share no folder reports no problem', () =>
  inTeamWorld({ roles: venue, ...instant }, async ({ ask, agents }) => {
    const problems: unknown[] = [];
    const only = ['events', 'logistics'].map((name) => agents.get(name)!.did);
    const { team } = await ask(question, { only, onProblem: (problem) => problems.push(problem) });
    expect([problems, team.facts.length > 1]).toEqual([[], true]);
  }));

test('a name in a shared passage recruits the agent whose note has it, and its other words recruit nobody', () => {
  const roles = {
    clerk: { can: 'Says where a service runs' },
    racks: { can: 'Keeps a list', instructions: 'The host Kestrel is switched off until Friday.' },
    tutor: { can: 'Teaches', instructions: 'Explain patiently how a large machine in a basement works.' },
  };
  return inTeamWorld({ roles, ...instant }, async ({ ask, calls }) => {
    const text = 'Checkout runs on Kestrel, a large machine in the basement.';
    await shareText(text, 0.9);
    const { team } = await ask('Where does checkout run?');
    expect(team.facts).toMatchObject([{ by: 'wiki' }, { by: 'racks', clue: 0 }]);
    expect([askedForNotes(calls), lastPrompt(calls).split(text).length]).toEqual([['racks'], 2]);
    expect(lastPrompt(calls)).toContain('switched off');
  });
});

test('a cached answer lapses when another agent takes the place of a holder', () =>
  inTeamWorld({ roles: venue, ...instant }, async ({ owner, calls, killAgent, startAgent }) => {
    await askOrRecall(owner, { query: question });
    killAgent('logistics');
    await startAgent('logistics', {
      ...venue.logistics,
      instructions: notes('The Wend bridge is open again.'),
    });
    await pass(5_000);
    await askOrRecall(owner, { query: question });
    expect(lastPrompt(calls)).toContain('open again');
  }));

function withFolder(can: string, file: string, lines: string[], audience?: string[]): Role {
  const documents: DocumentSource = {
    share: 'answers',
    audience,
    version: () => '1',
    search: async () => [{ file, text: lines.join('\n'), score: 0.1 }],
  };
  return { can, documents };
}

const racks = [
  'Rack R1 is cabled to sw-2. It holds heron.',
  'Rack R4 is cabled to sw-7. It holds kestrel and wren.',
];
const changes = ['The office Wi-Fi has a new password.', 'Switch sw-7 was replaced. Its new MTU is 1400.'];
const upload = 'Uploads of big backups to wren hang. Why?';

test('folders that share only answers give claims, and a claim without its quotation is dropped', () => {
  const roles = {
    inventory: withFolder('Keeps the list of racks', 'racks.md', racks),
    network: withFolder('Runs the switches', 'changes.md', changes),
  };
  function reply(call: Call) {
    const said = repeat(call);
    if (call.kind !== 'facts') return said;
    return {
      facts: [
        ...(fieldsOf(said).facts as object[]),
        { quotation: 'its disk is full', fact: 'The disk of wren is full.' },
      ],
    };
  }
  return inTeamWorld({ roles, ...instant, reply }, async ({ ask, calls }) => {
    const { team } = await ask(upload);
    expect(team.facts.at(-1)).toMatchObject({ by: 'network', place: 'changes.md', clue: 1 });
    expect(lastPrompt(calls)).toContain('MTU is 1400');
    expect(lastPrompt(calls)).not.toContain('disk');
  });
});

test('a chain through three folders reaches the change that caused an incident', () => {
  const services = [
    'Checkout times out for large baskets.',
    'Checkout reads its prices from the host kestrel.',
  ];
  const roles = {
    shop: withFolder('Runs the shop', 'services.md', services),
    inventory: withFolder('Keeps the list of racks', 'racks.md', racks),
    network: withFolder('Runs the switches', 'changes.md', changes),
  };
  return inTeamWorld({ roles, ...instant }, async ({ ask, calls }) => {
    await ask('Why do checkouts with large baskets time out since Tuesday, and what should we undo?');
    expect(lastPrompt(calls)).toMatch(/host kestrel.*R4 is cabled to sw-7.*MTU is 1400/s);
  });
});

test('a private folder gives no fact and no score, and neither does an agent that refuses the requester', () => {
  const roles = {
    inventory: withFolder('Keeps the list of racks', 'racks.md', racks),
    network: withFolder('Runs the switches', 'changes.md', changes, ['operators']),
    vendor: { can: 'Sells switches', instructions: notes(...changes), accepts: () => false },
    payroll: venue.payroll,
  };
  const { makePeer, texts } = createCostMeter();
  return inTeamWorld({ roles, makePeer, ...instant }, async ({ ask, calls }) => {
    const { team } = await ask(upload);
    expect(team.facts.map(({ by }) => by)).toEqual(['inventory', 'inventory']);
    expect(calls.filter(({ by, kind }) => by !== 'inventory' && ['facts', 'notes'].includes(kind))).toEqual(
      [],
    );
    expect(JSON.stringify([...texts].map(([, own]) => own))).not.toContain('1400');
  });
});

test.each([
  ['plain number', (at: number) => `${48_211 + at}`],
  [
    'hyphenated name',
    (at: number) =>
      ['north', 'south', 'east', 'west'].flatMap((a, _, all) => all.map((b) => `${a}-${b}`))[at + 1],
  ],
])('a %s recruits its own holder among ten look-alikes', (_, nameOf) => {
  const depots = Array.from({ length: 11 }, (__, at) => [
    `depot-${at}`,
    {
      can: 'Keeps a list',
      instructions: `The freight container ${nameOf(at)} waits at the customs terminal.`,
    },
  ]);
  const instructions = `The turbine for Cradock is in the freight container ${nameOf(0)}, bound for the customs terminal.`;
  const roles = { sales: { can: 'Knows orders', instructions }, ...Object.fromEntries(depots) };
  return inTeamWorld({ roles, ...instant }, async ({ ask }) => {
    const { team } = await ask('Why is the turbine for Cradock so late this spring?');
    expect(team.facts.slice(0, 2).map(({ by }) => by)).toEqual(['sales', 'depot-0']);
  });
});

test('a note that its holder has withheld is reported, and is in no later request for its notes', () => {
  const tools = [
    { name: 'idle', description: 'Does nothing', input: {}, isWrite: false, run: () => ({ text: '' }) },
  ];
  const roles = {
    sales: { can: 'Knows the price of pumps', instructions: 'The price of pumps is set by Nordpump Works.' },
    buyer: {
      can: 'Buys',
      tools,
      instructions: 'Confidential: our limit for pumps of Nordpump Works is ZQNOTESZQ.',
    },
  };
  const gather = {
    plan: {
      action: 'gather',
      agents: ['buyer'],
      tasks: [{ agent: 'buyer', task: 'Your price?', after: [] }],
    },
  };
  const reply = (call: Call) => (call.kind === 'plan' ? gather : repeat(call));
  return inTeamWorld({ roles, ...instant, reply }, async ({ ask, calls }) => {
    const { team } = await ask('What is the price of pumps?');
    const later = calls.filter(({ by, kind }) => by === 'buyer' && kind === 'text');
    expect(later.map(({ system, prompt }) => (system + prompt).includes('ZQNOTESZQ'))).toEqual([false]);
    expect(team.checked!.dropped).toEqual([expect.stringContaining('buyer gave nothing')]);
  });
});

test('a long list of notes keeps each item whole, with its heading', () => {
  const items = Array.from(
    { length: 300 },
    (_, at) => `Van ${at} may use the north gate, but never after dark.`,
  );
  expect(splitNotes(notes(...items))).toEqual(items.map((item) => `Your own notes:\n${item}`));
});
