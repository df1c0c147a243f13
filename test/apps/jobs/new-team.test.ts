/** A team that takes over a detached job from its checkpoint, and a lead that bids late. */
import { expect, test, vi } from 'vitest';
import { passagesPart } from '../../../apps/documents/client/index.ts';
import { retrieve } from '../../../apps/jobs/ask/index.ts';
import { bringAlong, type JobCheckpoint } from '../../../apps/jobs/detached/job-checkpoint.ts';
import { runJob } from '../../../apps/jobs/job/index.ts';
import { connectAgent, createAgentKey, reportTeam } from '../../../client.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { pass } from '../../harness/flow-mesh.ts';
import { copiesOf, inTeamWorld } from './team-world.ts';

const delayMs = () => 2_000;

test('a partial answer in a checkpoint keeps its gap and its vote with a new team', () =>
  inTeamWorld(
    { roles: copiesOf(3), delayMs, reply: () => 'It runs for two years.\nMISSING: the notice period' },
    async ({ ask, owner }) => {
      const request = { query: 'Answer these questions about the lease', vote: 3 };
      const first = await ask(request.query, request);
      expect(first.end).toBe('incomplete');
      const from: Partial<JobCheckpoint> = { parts: first.contributions, saved: [] };
      const second = await runJob(owner, request, {
        retrieve: retrieve(owner, request),
        inherited: { owed: () => [], bring: (space) => bringAlong(space, from as JobCheckpoint) },
      });
      expect(second).toMatchObject({ end: 'incomplete', unmet: first.unmet });
      expect(reportTeam(second!.view)!.vote).toBeDefined();
    },
  ));

test('an offer of bare passages does not shut out an LLM that bids two seconds later', () =>
  inTeamWorld({ roles: copiesOf(1), delayMs, reply: () => 'Paris.' }, async ({ ask, agents }) => {
    const folder = await connectAgent({
      nodes: [addressOfPlace(0)],
      name: 'folder',
      key: await createAgentKey(),
      capabilities: [{ text: 'Answers questions' }],
      threshold: 0,
    });
    const provides = [{ id: `${passagesPart}1`, text: 'Passages' }];
    folder.on('message', ({ type, id, from, space }) => {
      const offer = { to: from, parent: id, thread: id, confidence: 1, offer: 'Passages', provides };
      if (type === 'broadcast' && space === undefined) {
        void folder.send({ type: 'capability_match', ...offer });
      }
    });
    const lead = agents.get('member-0')!;
    const send = lead.send.bind(lead);
    vi.spyOn(lead, 'send').mockImplementation(async (message, ...rest) => {
      if (message.space === undefined) await pass(2_000);
      return send(message, ...rest);
    });
    await pass(3_000);
    expect((await ask('What is the capital of France?')).text).toContain('Paris');
  }));

test('an expert at a round trip of 1.2 s leads, not the generalist beside the requester', () => {
  const roles = {
    general: { can: 'Answers general questions about contracts and the office', node: 0 },
    expert: { can: 'Answers questions about the termination notice period of employment contracts', node: 1 },
  };
  return inTeamWorld({ roles, delayMs, roundTripMs: 1_200, reply: () => 'Three months.' }, async (team) => {
    await pass(10_000);
    await team.ask('What is the termination notice period of employment contracts?');
    expect(team.calls[0]?.by).toBe('expert');
  });
});
