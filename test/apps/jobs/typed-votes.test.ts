/** Votes compare answers by their type, deliver the winning reply as it is, and learn for each task and label. */
import { expect, test } from 'vitest';
import { tryAgents } from '../../../cli/eval/try-agents.ts';
import { labelUnits } from '../../../cli/labels/label-units.ts';
import type { Unit } from '../../../cli/labels/list-units.ts';
import type { UnitReply } from '../../../cli/labels/progress-file.ts';
import { connectAgent, createAgentKey } from '../../../client.ts';
import { AmpError } from '../../../protocol/errors.ts';
import type { LabelledItem } from '../../../protocol/job/labels.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { pass } from '../../harness/flow-mesh.ts';
import { type Call, copiesOf, inTeamWorld, quoted } from './team-world.ts';

const quick = { nodeCount: 1, delayMs: () => 10, roles: copiesOf(3) };
const replying = (replies: readonly string[]) => ({
  ...quick,
  reply: ({ by }: Call) => replies[Number(by.at(-1))]!,
});

test.each([
  [
    'Write an SQL query that counts the open orders.',
    [
      '```sql\nSELECT count(*) FROM orders;\n```',
      "```sql\nSELECT count(*) FROM orders WHERE state = 'open';\n```",
      "```sql\nSELECT count(*) FROM orders WHERE state = 'open';\n```",
    ],
  ],
  [
    'Give the due date of the bill as JSON.',
    ['{\n  "due": "2031-04-03"\n}', '{\n  "due": "2031-03-04"\n}', '```json\n{"due": "2031-03-04"}\n```'],
  ],
  [
    'What is the area of the plot?',
    ['Hence\n$$\n\\boxed{18}\n$$', 'Hence\n$$\n\\boxed{81}\n$$', '<answer>\n81\n</answer>'],
  ],
  ['What is the yearly fee?', ['2100', '2,400', 'Therefore, the answer is **$2400.00**.']],
  [
    'Write a short reminder about the meeting.',
    [
      'Hello all,\n\nWe meet at ten.\n\nThanks,\nThe office',
      'Hello all,\n\nWe meet at ten.\n\nThanks,\nThe office',
      'Hello all,\n\nWe meet at ten.\n\nThanks,\nThe office',
    ],
  ],
  [
    'Give the total as JSON.',
    [
      '{\n"total": 1\n}',
      '{"note": "I added all the rows.", "total": 3}',
      '{"total": "3.0", "note": "This is the sum of them."}',
    ],
  ],
])('the replies that agree win, and arrive whole: %s', (question, replies) =>
  inTeamWorld(replying(replies), async ({ ask }) => {
    const { end, body, team } = await ask(question, { vote: 3 });
    expect(end).toBe('complete');
    expect(replies.slice(1)).toContain(body);
    expect(team.vote?.options[0]?.voters).toHaveLength(replies[0] === replies[1] ? 3 : 2);
  }),
);

test('three different totals in JSON are a tie', () =>
  inTeamWorld(replying([1, 2, 3].map((total) => `{\n  "total": ${total}\n}`)), async ({ ask }) => {
    const { end, team } = await ask('Give the total as JSON.', { vote: 3 });
    expect([team.vote?.options.length, end]).toEqual([3, 'incomplete']);
  }));

test.each([
  ['code', (word: string) => `\`\`\`sql\nSELECT ${word} FROM orders;\n\`\`\``],
  ['letters', (word: string) => `Hello all,\n\nWe meet at ${word}.\n\nThanks,\nThe office`],
])('different %s get no vote, and the answer says so', (_, write) => {
  const replies = ['noon', 'dawn', 'dusk'].map(write);
  return inTeamWorld(replying(replies), async ({ ask, calls }) => {
    const { end, body, text, team } = await ask('Write it.', { vote: 3 });
    expect([end, team.vote, calls.length]).toEqual(['complete', undefined, 3]);
    expect(body).toBe(replies[Number(team.bids[0]!.name.at(-1))]);
    expect(text).toContain('No vote was held');
  });
});

test('each label has its own confidence, and another task has none', () =>
  inTeamWorld(
    {
      ...quick,
      roles: copiesOf(2),
      reply: ({ prompt }) => {
        if (prompt.includes('red') && prompt.includes('blue')) return { choice: 'red' };
        return { choice: prompt.includes('dented') ? 'faulty' : 'fine' };
      },
    },
    async ({ ask, owner }) => {
      const options = ['fine', 'faulty'];
      for (let at = 0; at < 50; at++) {
        const one = {
          ask: `Is it sound?\n\nA ${at < 40 ? 'smooth' : 'dented'} part ${at}`,
          answers: [at < 47 ? 'fine' : 'faulty'],
        };
        await tryAgents(
          owner,
          { ...one, options, attach: [], expect: [], avoid: [], facts: [] },
          { source: 'known' },
        );
      }
      const confidenceOf = async (query: string, labels = options) =>
        (await ask(query, { vote: 'auto', options: labels })).team.vote!.confidence;
      expect(await confidenceOf('Is it sound?\n\nA smooth part', ['faulty', 'fine'])).toBeGreaterThan(0.9);
      expect(await confidenceOf('Is it sound?\n\nA dented part')).toBeLessThan(0.45);
      expect(await confidenceOf('Is it cheap?\n\nA smooth part')).toBeNull();
      expect(await confidenceOf('Which colour?\n\nA smooth part', ['red', 'blue'])).toBeNull();
    },
  ));

const toUnits = (texts: readonly string[]): Unit[] =>
  texts.map((text, at) => ({ place: `line ${at + 1}`, digest: '', text }));

function startLabelling() {
  const saved = new Map<Unit, UnitReply[]>();
  const items = new Map<Unit, LabelledItem>();
  const run = (units: readonly Unit[], signal = new AbortController().signal) =>
    labelUnits(
      units.filter((unit) => !items.get(unit)?.result),
      {
        connect: async () =>
          connectAgent({ nodes: [addressOfPlace(0)], name: 'asker', key: await createAgentKey() }),
        request: { query: 'What kind?', vote: 3, each: 'line', options: ['bug', 'feature'] },
        budget: undefined,
        signal,
        onProblem: () => undefined,
        replies: {
          listReplies: (unit) => saved.get(unit) ?? [],
          saveReply: (unit, reply) => void saved.set(unit, [...(saved.get(unit) ?? []), reply]),
        },
        onFlawed: (unit, [item]) => void items.set(unit, item!),
        onDone(results) {
          for (const [unit, [item]] of results) items.set(unit, item!);
        },
      },
    );
  return { run, items, saved };
}

test.each([
  ['refuses', new AmpError('AMP-1507', 'It answered 400.', { isFinal: true, isRefused: true })],
  ['fails on', new AmpError('AMP-1507', 'It answered 500.', { isFinal: true })],
])('three rows that the LLM %s get the reason, and all others a label', (_, error) =>
  inTeamWorld(
    {
      ...quick,
      reply({ prompt }) {
        if (prompt.includes('REFUSED')) throw error;
        return { choice: 'bug' };
      },
    },
    async () => {
      const isRefused = (at: number) => at >= 4 && at < 7;
      const units = toUnits(
        Array.from(
          { length: 20 },
          (_, at) => `Comment ${at + 1}: ${isRefused(at) ? 'REFUSED' : 'the export is slow'}`,
        ),
      );
      const { run, items } = startLabelling();
      await run(units);
      expect(units.map((unit) => items.get(unit)?.result ?? items.get(unit)?.problem)).toEqual(
        units.map((_, at) => (isRefused(at) ? expect.stringContaining('It answered') : 'bug')),
      );
    },
  ),
);

test('an interrupted run repeats no finished call, also for items that still waited for a slow voter', () =>
  inTeamWorld(
    { ...quick, delayMs: ({ by }) => (by === 'member-2' ? 5_000 : 10), reply: () => ({ choice: 'bug' }) },
    async ({ calls }) => {
      const units = toUnits(Array.from({ length: 8 }, (_, at) => `ticket ${at}`));
      const { run, items } = startLabelling();
      const stop = new AbortController();
      const first = run(units, stop.signal);
      await pass(14_000);
      stop.abort();
      await first;
      expect(items.size).toBe(2);
      await run(units);
      const countOf = (name: string) => calls.filter(({ by }) => by === name).length;
      expect([items.size, countOf('member-0'), countOf('member-1'), countOf('member-2')]).toEqual([
        8, 8, 8, 9,
      ]);
    },
  ));

test.each(['line', 'file'] as const)('a long %s is one item, with a notice that it was cut', (each) =>
  inTeamWorld(
    { ...quick, reply: (call) => ({ choice: quoted(call, 'its options') && 'bug' }) },
    async ({ ask, attach, owner }) => {
      const files = [await attach('long.txt', 'The export is slow. '.repeat(2_000))];
      const { deliverable, end } = await ask('What kind?', {
        each,
        vote: 3,
        options: ['bug', 'feature'],
        files,
      });
      const lines = await owner.blobs.get(deliverable!.attachments[1]!, deliverable!.author);
      expect(JSON.parse(new TextDecoder().decode(lines))).toMatchObject({
        result: 'bug',
        problem: expect.stringContaining('beginning'),
      });
      expect(end).toBe('incomplete');
    },
  ),
);
