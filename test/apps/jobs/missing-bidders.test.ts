/** A job's result names the LLM agents that were left out because they did not reply. */
import { expect, test } from 'vitest';
import { summariseJob } from '../../../cli/ask/job-summary.ts';
import { describeEnd } from '../../../cli/ask/print-outcome.ts';
import { createMeshPeer } from '../../../node/runtime/mesh-peer.ts';
import { inTeamWorld, type TeamWorld } from './team-world.ts';

const question = 'What is the termination notice period of employment contracts?';
const roles = {
  general: { can: 'Answers general questions about contracts and the office', node: 0 },
  expert: { can: 'Answers questions about the termination notice period of employment contracts', node: 1 },
};

/** After `mute`, the expert's node sends nothing, but keeps its connections. */
function withExpert(play: (team: TeamWorld, mute: () => void) => Promise<void>) {
  let isMute = false;
  const makePeer: typeof createMeshPeer = (parts, init) => {
    const send = parts.transport.send.bind(parts.transport);
    if (init.nodeName === 'n1') parts.transport.send = (...given) => void (isMute || send(...given));
    return createMeshPeer(parts, init);
  };
  const mute = () => {
    isMute = true;
  };
  const init = { roles, makePeer, delayMs: () => 100, reply: () => 'Three months.' };
  return inTeamWorld(init, (team) => play(team, mute));
}

test('nobody is missing if all reply', () =>
  withExpert(async ({ ask }) => {
    expect(await ask(question)).not.toHaveProperty('missing');
    expect(await ask(`${question} Why?`, { confidenceMin: 0.1 })).not.toHaveProperty('missing');
  }));

test('a silent expert is named after a broadcast, also by the command, and the job is still complete', () =>
  withExpert(async ({ ask }, mute) => {
    mute();
    // With this option, the request is broadcast.
    const result = await ask(question, { confidenceMin: 0.1 });
    const missing = [{ name: 'expert', reason: 'late' }];
    expect(summariseJob(result, question, result)).toMatchObject({
      end: 'complete',
      outcome: 'answered',
      missing,
    });
    expect(describeEnd({ result, answer: result, files: [], lost: [] } as never)).toContain(
      'Left out: expert did not answer in time.',
    );
  }));

test('a silent expert is named if it is called for its bid', () =>
  withExpert(async ({ ask, attach }, mute) => {
    const files = [await attach('contract.txt', 'The notice period is three months.')];
    mute();
    expect(await ask(question, { files })).toMatchObject({ missing: [{ name: 'expert' }] });
  }));

test('an expert with a standing bid is named if its node has just failed', () =>
  withExpert(async ({ ask, kill }) => {
    kill(1);
    expect(await ask(question)).toMatchObject({ body: 'Three months.', missing: [{ name: 'expert' }] });
  }));
