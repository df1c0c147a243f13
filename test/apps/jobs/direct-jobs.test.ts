/** Jobs without a space: who hears of them, what they leave, and when they move to a space. */

import { expect, test } from 'vitest';
import { traceWhy } from '../../../cli/commands/why.ts';
import {
  ask as askAs,
  composeAnswer,
  connectAgent,
  createAgentKey,
  type JobResult,
  rateAnswer,
  runExpert,
} from '../../../client.ts';
import { withRecordedMessages } from '../../../node/runtime/messaging/index.ts';
import type { SpaceId } from '../../../protocol/brand.ts';
import { verifyBallotCertificate } from '../../../protocol/decisions/index.ts';
import { directSkills } from '../../../protocol/job/direct.ts';
import { viewJob } from '../../../protocol/job/job-view.ts';
import { jobMessage } from '../../../protocol/job/messages.ts';
import { readBaseCommit } from '../../../protocol/own-marks.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { pass } from '../../harness/flow-mesh.ts';
import { createCostMeter } from './job-costs.ts';
import { type Call, copiesOf, inTeamWorld, type TeamWorld, task } from './team-world.ts';

const alone = { plan: { action: 'answer' } };
const answerAlone = ({ kind }: Call) => (kind === 'plan' ? alone : 'Tokyo');
const question = 'What is the capital of Japan?';
const peerOf = ({ world }: TeamWorld, place = 0) => world.places[place]!.peer!;
const membersOf = (team: TeamWorld, { space }: JobResult) =>
  peerOf(team).spaces.machine.members(space as SpaceId)!.members;

test('the same broadcast request gets an offer again right after a direct job', () =>
  inTeamWorld({ roles: copiesOf(1), reply: answerAlone, delayMs: () => 0 }, async ({ ask, attach }) => {
    const files = [await attach('notes.txt', 'Tokyo')];
    const request = { files, confidenceMin: 0, offerWindowMs: 0 };
    for (const _ of [1, 2]) expect((await ask(question, request)).end).toBe('complete');
  }));

test('only the lead’s node hears of a question, and only an agent with notes is asked for a bid', () => {
  const { makePeer, texts } = createCostMeter();
  const roles = {
    lead: { can: 'Knows the capital of Japan', node: 1 },
    idle: { can: 'Repairs bicycles', node: 2 },
    noted: { can: 'Plans holidays', instructions: 'The office closes in August.', node: 3 },
  };
  return inTeamWorld(
    { roles, nodeCount: 4, makePeer, reply: answerAlone, delayMs: () => 0 },
    async ({ ask }) => {
      expect((await ask(question)).team.leads).toEqual(['lead']);
      await pass(120_000);
      const heard = (node: string) => texts.get(node)!.filter((text) => text.includes(question));
      const skillsAt = (node: string) => heard(node).map((text) => JSON.parse(text).skill);
      expect(['n1', 'n2', 'n3'].map(skillsAt)).toEqual([[directSkills.job], [], [directSkills.bid]]);
    },
  );
});

test('a question from a repository is broadcast only if an agent without a bid may offer', () => {
  const { makePeer, texts } = createCostMeter();
  const roles = {
    lead: { can: 'Knows the capital of Japan', node: 1 },
    idle: { can: 'Repairs bicycles', node: 2 },
  };
  const baseCommit = 'a'.repeat(40);
  return inTeamWorld({ roles, makePeer, reply: answerAlone, delayMs: () => 0 }, async ({ ask }) => {
    expect((await ask(question, { baseCommit })).team.leads).toEqual(['lead']);
    expect(texts.get('n2')!.filter((text) => text.includes(question))).toEqual([]);

    const coder = await connectAgent({
      nodes: [addressOfPlace(2)],
      name: 'coder',
      key: await createAgentKey(),
      capabilities: [{ text: 'Changes the code' }],
      threshold: 0,
    });
    const commits: unknown[] = [];
    coder.on('message', (message) => message.type === 'broadcast' && commits.push(readBaseCommit(message)));
    await pass(3_000);
    await ask('Change the code', { baseCommit });
    coder.close();
    expect(commits[0]).toBe(baseCommit);
  });
});

test.for([0, 20_000])(
  'the record gives the job’s view and its causes, with an LLM that takes %i ms',
  (delayMs) =>
    inTeamWorld(
      {
        roles: copiesOf(2),
        reply: answerAlone,
        makePeer: createCostMeter().makePeer,
        delayMs: () => delayMs,
      },
      async (team) => {
        const result = await team.ask(question);
        team.kill(0);
        await team.boot(0);
        const peer = peerOf(team);
        const { contributions, isDissolved } = viewJob(peer.spaces.envelopes(result.space as SpaceId));
        expect([contributions, isDissolved, membersOf(team, result).length]).toEqual([
          result.view.contributions,
          true,
          1,
        ]);
        const { id } = result.deliverable!;
        const steps = traceWhy(withRecordedMessages(peer, peer.trail.about([id])), id);
        expect(steps.map(({ event }) => event?.excerpt)).toEqual(['Tokyo', question]);
      },
    ),
);

test('an answer and a conversation beyond the size of a message are recorded whole', () => {
  const long = 'Ünïcode text. '.repeat(8_000).trim();
  const reply = ({ kind }: Call) => (kind === 'plan' ? alone : long);
  return inTeamWorld({ roles: copiesOf(1), reply, delayMs: () => 0 }, async ({ ask, owner }) => {
    const { text, space } = await ask(question, { conversation: [{ role: 'user', text: long }] });
    const view = viewJob((await owner.query('space', space)).items as never);
    expect([text.startsWith(long), view.contributions[0]!.content === long]).toEqual([true, true]);
    expect(view.team!.conversation![0]!.text === long).toBe(true);
  });
});

test('a rating of a direct job reaches the other nodes, and an unrated job does not', () =>
  inTeamWorld({ roles: copiesOf(1), reply: answerAlone, delayMs: () => 0 }, async (team) => {
    const result = await team.ask(question);
    const countAt = async (place: number) =>
      pass(130_000).then(() => peerOf(team, place).learning.book.playCount);
    expect([await countAt(0), await countAt(2)]).toEqual([1, 0]);
    await rateAnswer(team.owner, result, 1);
    expect(await countAt(2)).toBe(1);
  }));

test('a job that needs a colleague moves to a space, and its plan is not made again', () => {
  const roles = {
    lead: { can: 'Writes about the capital of Japan' },
    helper: { can: 'Finds population figures' },
  };
  const reply = ({ kind, by }: Call) => {
    if (kind === 'plan') return { plan: { action: 'split', tasks: [task('helper', 'Find it')] } };
    return by === 'helper' ? '14 million' : 'Tokyo';
  };
  return inTeamWorld({ roles, reply }, async (team) => {
    const lines: string[] = [];
    const result = await team.ask(question, { onActivity: (line) => lines.push(line) });
    expect(team.calls.map(({ by, kind }) => `${by} ${kind}`)).toEqual([
      'lead plan',
      'helper text',
      'lead text',
    ]);
    expect([result.end, result.spent?.calls, membersOf(team, result).length]).toEqual(['complete', 3, 3]);
    expect(viewJob(peerOf(team).spaces.envelopes(result.space as SpaceId)).team).toEqual(result.view.team);
    expect(lines).toEqual([...new Set(lines)]);
  });
});

test('an expert that joins the mesh during a direct job still adds its part', () =>
  inTeamWorld({ roles: copiesOf(1), reply: answerAlone, delayMs: () => 20_000 }, async ({ ask }) => {
    const asked = ask(question);
    await pass(1_000);
    const joining = {
      nodes: [addressOfPlace(2)],
      name: 'atlas',
      capabilities: [{ text: 'Knows the capital of Japan' }],
    };
    runExpert(await connectAgent({ ...joining, key: await createAgentKey() }), {
      judge: () => ({ confidence: 1, offer: 'I know', provides: [{ id: 'map', text: 'a map' }] }),
      contribute: ({ mine }) =>
        mine.length === 0 ? [{ type: 'proposal', content: 'On Honshu', meets: ['map'] }] : [],
    });
    expect((await asked).contributions.map(({ content }) => content)).toEqual(['On Honshu', 'Tokyo']);
  }));

test.for([
  ['Tokyo', 'Tokyo', 'Kyoto'],
  ['Tokyo', 'Kyoto'],
])('the certificate of a direct vote verifies offline: %s', (answers) =>
  inTeamWorld(
    { roles: copiesOf(answers.length), reply: ({ by }) => answers[Number(by.at(-1))]! },
    async (team) => {
      const result = await team.ask(question, { vote: answers.length });
      const { certificate, ballots, outcome } = result.view.team!.verdict!;
      const keys = team.world.agentKeys;
      expect(verifyBallotCertificate(keys, certificate)).toMatchObject({
        ok: true,
        value: { outcome: { option: outcome } },
      });
      expect([ballots.map(({ choice }) => choice).sort(), membersOf(team, result).length]).toEqual([
        answers.toSorted(),
        1,
      ]);
      const forged = JSON.parse(
        JSON.stringify(certificate).replace('"choice":["Kyoto"]', '"choice":["Tokyo"]'),
      );
      expect(verifyBallotCertificate(keys, forged).ok).toBe(false);
    },
  ),
);

test('equal questions of two requesters cost one answer, also if the first gives up', () =>
  inTeamWorld(
    { roles: copiesOf(3), reply: answerAlone, delayMs: () => 5_000 },
    async ({ ask, join, calls }) => {
      const other = await join('other');
      const [first, second] = await Promise.all([
        ask(question),
        pass(500).then(() => askAs(other, { query: question })),
      ]);
      expect([calls.length, composeAnswer(second).text, second.joined?.request]).toEqual([
        2,
        'Tokyo',
        first.id,
      ]);
      const stop = new AbortController();
      const asked = [
        ask(question, { signal: stop.signal }),
        pass(500).then(() => askAs(other, { query: question })),
      ];
      await pass(2_000).then(() => stop.abort());
      expect((await Promise.all(asked)).map(({ end }) => end)).toEqual(['asker', 'complete']);
    },
  ));

test('questions that arrive together are spread over equal agents', () =>
  inTeamWorld({ roles: copiesOf(3), reply: answerAlone, delayMs: () => 5_000 }, async ({ ask }) => {
    const results = await Promise.all(
      [0, 1, 2].map((at) => pass(200 * at).then(() => ask(`${question} ${at}`))),
    );
    expect(new Set(results.map(({ team }) => team.leads[0])).size).toBe(3);
  }));

test('an agent that was paused a moment ago passes the job on', () => {
  let isPaused = false;
  const roles = {
    best: { can: 'Knows the capital of Japan', isPaused: () => isPaused },
    next: { can: 'Answers questions' },
  };
  return inTeamWorld({ roles, reply: answerAlone }, async ({ ask }) => {
    isPaused = true;
    expect((await ask(question)).team.bids.map(({ name }) => name)).toEqual(['next']);
  });
});

test('nobody can run a job in another requester’s name, or store a record in its space', () =>
  inTeamWorld({ roles: copiesOf(1), reply: answerAlone, delayMs: () => 0 }, async (team) => {
    const { space, view, id } = await team.ask(question);
    const entries = peerOf(team)
      .spaces.envelopes(space as SpaceId)
      .filter(({ from }) => from === view.asker)
      .slice(0, 2);
    const lead = team.agents.get('member-0')!;
    const other = await team.join('other');
    const value = { job: id, space, members: [lead.did], entries };
    const call = other.calls.call(
      { skill: directSkills.job, value, timeoutMs: 9_000 },
      { replicas: () => [lead] },
    );
    await expect(call).rejects.toThrow('not from the caller');
    await expect(lead.send({ ...jobMessage(id, { record: { entries: [] } }), space })).rejects.toMatchObject({
      code: 'AMP-1401',
    });
  }));
