/** Facts in debates, in the commons and in `why`, and what a member reads when it revises. The notes are model-written. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { expect, onTestFinished, test, vi } from 'vitest';
import { summariseJob } from '../../../cli/ask/job-summary.ts';
import { addWhyCommand } from '../../../cli/commands/why.ts';
import { connectSpace, debate, openMemory } from '../../../client.ts';
import { pass } from '../../harness/flow-mesh.ts';
import { repeat } from './repeater.ts';
import { type Call, inTeamWorld, quoted, task } from './team-world.ts';

const notes = (...lines: string[]) => `Your own notes:\n${lines.map((line) => `- ${line}`).join('\n')}`;
const roles = {
  events: {
    can: 'Plans company events and chooses venues',
    instructions: notes(
      'The meeting room of Harbour Hall is on the second floor.',
      'Mill House is reached by one road only, over the Wend bridge.',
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
    instructions: notes('The Wend bridge is closed to all traffic for four weeks.'),
  },
};
const options = ['Harbour Hall', 'Mill House', 'Orchard Barn'];
const question = 'Which venue should we book for the customer day: Harbour Hall, Mill House or Orchard Barn?';
const hasAllFacts = ({ prompt }: Call) =>
  ['second floor', 'wheelchair', 'bridge is closed'].every((fact) => prompt.includes(fact));

test('a debate begins with all facts, and can end with an option that nobody proposed', () => {
  function reply(call: Call) {
    if (call.kind !== 'ballot') return repeat(call);
    const isPersuaded = hasAllFacts(call) && call.prompt.includes('argument (critique)');
    return { choice: [isPersuaded ? 'Orchard Barn' : 'Harbour Hall'], why: 'See the facts.' };
  }
  return inTeamWorld({ roles, reply, delayMs: () => 2_000 }, async ({ owner, agents, calls }) => {
    const dids = [...agents.values()].map(({ did }) => did);
    const { space } = await connectSpace(owner, dids, { goal: question });
    const participants = dids.map((did) => ({ did, weight: 1 }));
    const init = { question: 'Which venue for the customer day?', options, participants };
    const end = await debate(owner, space.id, { ...init, roundCount: 1, phaseMs: 30_000 });
    expect([end.converged, end.unfollowed]).toEqual(['Orchard Barn', undefined]);
    expect(end.facts!.at(-1)!.by).toBe('logistics');
    expect(calls.filter(({ kind }) => kind === 'ballot').map(hasAllFacts)).toEqual(Array(9).fill(true));
  });
});

const watchers = Object.fromEntries(
  Object.entries(roles).map(([name, role]) => [name, { ...role, watch: ['commons'] }]),
);

function replyAsWatcher(call: Call) {
  if (call.kind === 'text') return hasAllFacts(call) ? 'Orchard Barn' : 'Harbour Hall';
  if (call.kind !== 'review') return repeat(call);
  const isWrong = quoted(call, 'an answer') === 'Harbour Hall' && hasAllFacts(call);
  return { verdict: isWrong ? 'change' : 'accept', why: 'The speaker cannot climb the stairs.' };
}

const watching = {
  roles: watchers,
  reply: replyAsWatcher,
  delayMs: ({ by }: Call) => (by === 'events' ? 1_000 : 7_000),
};

test('a question in the commons stays open until the watchers have added their facts', () =>
  inTeamWorld(watching, async ({ owner, calls, problems }) => {
    const commons = openMemory(owner, 'commons');
    const to = await commons.claim({ type: 'question', text: question });
    await pass(60_000);
    const answers = await commons.query({ relation: { kind: 'answers', to } });
    expect(answers.map(({ body }) => body.text)).toEqual(['Orchard Barn']);
    expect(JSON.stringify(await commons.query())).not.toContain('rebate');
    expect(calls.map(({ kind }) => kind).sort()).toEqual(['notes', 'notes', 'notes', 'text']);
    expect(problems).toEqual([]);
  }));

test('watchers dispute a guess that their facts contradict, and one of them answers again', () =>
  inTeamWorld(watching, async ({ owner, problems }) => {
    const commons = openMemory(owner, 'commons');
    const to = await commons.claim({ type: 'question', text: question });
    await commons.relate('answers', await commons.claim({ type: 'hypothesis', text: 'Harbour Hall' }), to);
    await pass(60_000);
    const answers = await commons.query({ relation: { kind: 'answers', to } });
    expect(answers.map(({ body, status }) => `${body.text}: ${status}`).sort()).toEqual([
      'Harbour Hall: disputed',
      'Orchard Barn: hypothesis',
    ]);
    expect(problems).toEqual([]);
  }));

test('a member that a person asks for a change gets its subtask again', () => {
  const team = { poet: { can: 'Writes poems' }, translator: { can: 'Translates into French' } };
  const tasks = [task('poet', 'Write two lines on rain'), task('translator', 'Translate the lines', 1)];
  function reply(call: Call) {
    if (call.kind === 'plan') return { plan: { action: 'split', tasks, constraints: [], missing: [] } };
    return quoted(call, 'concern of a reviewer') === undefined ? `Lines by ${call.by}` : 'Shorter lines';
  }
  return inTeamWorld({ roles: team, reply, delayMs: () => 5_000 }, async ({ ask, calls }) => {
    let isAsked = false;
    const { view } = await ask('Write a poem and translate it', {
      onSpace: (space) =>
        space.onChange(() => {
          const part = space.view().contributions.find(({ authorName }) => authorName === 'translator');
          if (part === undefined || isAsked) return;
          isAsked = true;
          void space.post({ type: 'review', of: part.id, verdict: 'change', content: 'Make it shorter' });
        }),
    });
    const again = calls.find((call) => call.by === 'translator' && quoted(call, 'concern of a reviewer'))!;
    expect(['your task', 'result of poet', 'your text'].map((label) => quoted(again, label))).toEqual([
      'Translate the lines',
      'Lines by poet',
      'Lines by translator',
    ]);
    expect(view.contributions.map(({ content }) => content)).toContain('Shorter lines');
  });
});

async function why(job: object, ...words: string[]): Promise<string> {
  const out = mkdtempSync(join(tmpdir(), 'ampmesh-why-'));
  onTestFinished(() => rmSync(out, { recursive: true }));
  writeFileSync(join(out, 'job.json'), JSON.stringify(job));
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  const program = new Command();
  addWhyCommand(program);
  await program.parseAsync(['why', ...words, '--out', out], { from: 'user' });
  const text = write.mock.calls.map(([piece]) => piece).join('');
  write.mockRestore();
  return text;
}

test('without an LLM, `why` shows the facts and the cache’s remark, and no table of bids', async () => {
  const team = { leads: [], sources: [], facts: [{ by: 'logs', text: 'disk full' }] };
  const text = await why({
    job: 'j',
    space: 's',
    intent: 'Why?',
    answer: '',
    team,
    notRemembered: 'records change',
  });
  expect(text).toMatch(/logs: disk full.*No LLM agent took part.*Cache: records change/s);
  expect(text).not.toContain('expected right');
});

test.each([
  ['is killed', /took over from \w+: it stopped responding/],
  ['has an LLM that fails', /took over from \w+: .*out of memory/],
])('`why` shows the chain of facts, and that a lead %s', (fault, takeover) => {
  let lead = '';
  let kill = (_: string): void => undefined;
  function reply(call: Call) {
    if (call.kind !== 'text') return repeat(call);
    lead ||= call.by;
    if (call.by === lead && fault === 'is killed') kill(lead);
    if (call.by === lead) throw new Error('out of memory');
    return 'The Wend bridge is closed to all traffic [4].';
  }
  return inTeamWorld({ roles, reply, delayMs: () => 2_000 }, async ({ ask, killAgent }) => {
    kill = killAgent;
    const result = await ask(question);
    const job = summariseJob(result, question, result);
    const chain = /└ events: .*Wend bridge\.\n {2}└ logistics: .*is closed/;
    const whole = await why(job);
    expect(whole).toMatch(chain);
    expect(whole).toMatch(takeover);
    expect(whole).toMatch(new RegExp(`${lead} \\W+failed to lead, gave facts`));
    expect(whole).not.toContain('reserve');
    const sentence = await why(job, 'bridge is closed');
    expect(sentence).toMatch(chain);
    expect(sentence).not.toMatch(/graph query|wheelchair/);
  });
});
