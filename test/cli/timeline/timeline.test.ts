/** What the timeline shows, folds and hides, on simulated nodes. */

import { expect, test, vi } from 'vitest';
import {
  type AgentDefinition,
  ask,
  callForProposals,
  connectAgent,
  createAgentKey,
  defineAgent,
  defineSkill,
  formCoalition,
  moderateSpace,
  startAgents,
} from '../../../client.ts';
import { maySeeEvent, operatorAccess, type Viewer } from '../../../node/permissions/index.ts';
import type { MeshEvent, PeerCore } from '../../../node/runtime/core/index.ts';
import { NodeStatusLog } from '../../../node/runtime/presence/node-status-log.ts';
import { presentEvent } from '../../../node/runtime/present-event.ts';
import type { NodeId } from '../../../protocol/brand.ts';
import { audienceLabel } from '../../../protocol/privacy/index.ts';
import { createDescriber, formatEntry, isRoutine } from '../../../protocol/timeline/index.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { runVirtually, type VirtualWorld } from '../../../testing/virtual-world.ts';

const probe = defineSkill({ name: 'probe', description: 'Measures soil moisture', readOnly: true });
const survey = { goal: 'Survey the farm', parts: { north: probe.with('north') } };
const vote = { question: 'Water it?', options: ['yes', 'no'] };
const operator: Viewer = { access: operatorAccess, isMember: () => false };

async function openFarm({ world, runOn, machines }: VirtualWorld, confidences: readonly number[]) {
  for (const { index } of world.places) world.boot(index);
  const peer = world.places[0]!.peer!;
  const events: MeshEvent[] = [];
  peer.events.watch((event) => events.push(event));

  async function start(node: number, definition: AgentDefinition) {
    const connect = async () => ({ key: await createAgentKey(), nodes: [addressOfPlace(node)] });
    return (await runOn(node, () => startAgents([definition], { connect, onWarning: () => undefined })))[0]!;
  }
  const scouts = [];
  for (const [at, confidence] of confidences.entries()) {
    const skills = [probe.handle((_, self) => self.sleep(3_000).then(() => 'dry'))];
    const scout = defineAgent({ name: `s${at}`, skills, onBid: () => confidence, onBallot: () => 'yes' });
    scouts.push(await start(1 + (at % 2), scout));
  }
  const grower = await start(0, defineAgent({ name: 'grower' }));
  const buyer = await connectAgent({
    name: 'buyer',
    nodes: [addressOfPlace(0)],
    key: await createAgentKey(),
  });
  await grower.sleep(3_000);

  async function read(viewer = operator): Promise<readonly string[]> {
    await grower.sleep(1_000);
    return events
      .filter((event) => maySeeEvent(viewer, event))
      .map((event) => presentEvent(peer, event, viewer.access))
      .flatMap(createDescriber())
      .filter((entry) => !isRoutine(entry))
      .map(formatEntry);
  }
  return { grower, buyer, scouts, events, machines, read };
}

const onFarm = (
  confidences: readonly number[],
  play: (farm: Awaited<ReturnType<typeof openFarm>>) => Promise<void>,
) =>
  runVirtually({ nodes: 3, seed: 1, timeLimitMs: 600_000 }, async (world) =>
    play(await openFarm(world, confidences)),
  );

test('a frozen winner is suspected, replaced, lost and back', () =>
  onFarm([0.8, 0.6], async ({ grower, machines, read }) => {
    setTimeout(() => machines.freeze(1), 1_500);
    await grower.formCoalition(survey);
    await grower.sleep(20_000);
    machines.thaw(1);
    await grower.sleep(10_000);

    expect((await read()).slice(3)).toEqual([
      's0 wins "north" (the best score, 0.32 against 0.18 for s1)',
      'machine n1 is suspected (it does not answer n0)',
      'grower drops s0 on n1 (its machine does not answer)',
      's1 takes over "north" from s0 (the only bidder left)',
      's1 delivers "north"',
      'grower has all results',
      'machine n1 is lost (it does not answer n0)',
      'machine n1 is back',
    ]);
  }));

test('a vote that lacks an invited voter does not end as the others decided', () =>
  onFarm([0.8, 0.7, 0.6], async ({ grower, machines, read }) => {
    machines.freeze(2);
    const { outcome } = await grower.decide({ ...vote, voters: ['s0', 's1', 's2'], rule: 'unanimity' });

    expect(outcome).toBe('undecided');
    const lines = (await read()).filter((line) => line.startsWith('grower'));
    expect(lines[0]).toBe('grower cannot reach s1 for a vote');
    expect(lines.at(-1)).toBe('grower takes the vote as undecided (too few voters joined)');
  }));

test('a lower bid that wins a part is not called the best', () =>
  onFarm([0.8, 0.7], async ({ grower, read }) => {
    await grower.formCoalition({ ...survey, parts: { ...survey.parts, south: probe.with('south') } });
    expect(await read()).toContainEqual(expect.stringMatching(/^s1 wins "\w+" \(s0 scores higher, but/));
  }));

test('the bids and ballots of a crowd are folded', () =>
  onFarm(
    Array.from({ length: 12 }, (_, at) => 0.3 + at / 20),
    async ({ grower, scouts, read }) => {
      await grower.formCoalition(survey);
      await grower.decide({ ...vote, voters: scouts.map(({ name }) => name) });

      const lines = await read();
      expect(lines.flatMap((line) => /^s(\d+) bids/.exec(line)?.[1] ?? []).join()).toBe('11,10,9,8,7,6,5,4');
      expect(lines.filter((line) => line.endsWith('votes yes'))).toHaveLength(8);
      expect(lines).toContain('grower gets 4 more bids (none with a higher score)');
      expect(lines).toContain('grower gets 4 more ballots (yes: 4)');
    },
  ));

test('a contract shows its bids and its winner', () =>
  onFarm([0.6, 0.8], async ({ buyer, scouts, read }) => {
    const to = scouts.map(({ did }) => did);
    const times = { bidMs: 1_000, leaseMs: 10_000, endMs: 30_000 };
    await callForProposals(buyer, { to, content: 'north', skills: ['[skill:probe]'], ...times });

    expect(await read()).toEqual([
      'buyer calls for bids: north',
      's1 bids 0.80 (reputation 0.50, score 0.32)',
      's0 bids 0.60 (reputation 0.50, score 0.18)',
      's1 wins the task (the best score, 0.32 against 0.18 for s0)',
      's1 delivers the task',
      'buyer has all results',
    ]);
  }));

test('a job states its goal once, and shows each result under its author and its sender', () =>
  onFarm([0.8, 0.6], async ({ buyer, read }) => {
    await ask(buyer, { query: 'Measures soil moisture' });

    expect((await read()).filter((line) => /states|proposes/.test(line)).sort()).toEqual([
      'buyer states the goal (Measures soil moisture)',
      's0 proposes, as reported by buyer (dry)',
      's1 proposes, as reported by buyer (dry)',
    ]);
  }));

test('only the requester can report for another agent, and a changed goal is shown', () => {
  const entry = { kind: 'space-entry', atMs: 0, node: 'n0', space: 'job', names: { a: 'ada' } };
  const events = [
    { from: 'b', name: 'buyer', type: 'broadcast', excerpt: 'Dig' },
    { from: 'e', name: 'eve', type: 'broadcast', excerpt: 'Dig' },
    { from: 'e', name: 'eve', type: 'proposal', postedFor: 'a' },
    { from: 'b', name: 'buyer', type: 'broadcast', excerpt: 'Sow' },
  ].map((facts, message) => ({ ...entry, ...facts, message }));

  expect(events.flatMap(createDescriber()).map(({ who }) => who)).toEqual(['buyer', 'eve', 'eve', 'buyer']);
});

test('a rival with the name of the winner is called another replica', () => {
  const award = { step: 'award', because: 'tie', worker: 'a', rival: 'b', names: { a: 's0', b: 's0' } };
  const [entry] = createDescriber()({ kind: 'work', atMs: 0, node: 'n0', ...award });
  expect(entry?.detail).toBe('a tie with another replica of s0');
});

test('an outsider sees nothing of a coalition, a claim or a vote', () =>
  onFarm([0.8, 0.6], async ({ grower, buyer, read }) => {
    await grower.formCoalition(survey);
    await grower.graph.claim('The north field is dry');
    await grower.decide({ ...vote, voters: ['s0', 's1'] });

    const viewer: Viewer = { access: { name: 'colleague', may: ['join', 'watch'] }, isMember: () => false };
    expect(await read()).toHaveLength(11);
    expect(await read({ ...viewer, agent: grower.did })).toContain('grower calls for bids: Survey the farm');
    expect(await read({ ...viewer, agent: buyer.did })).toEqual([]);
    expect(await read(viewer)).toEqual([]);
  }));

test('the log stores no text of a private coalition', () =>
  onFarm([0.8], async ({ buyer, scouts, events, read }) => {
    const skills = [{ skill: 'Merger [skill:probe]', content: 'north' }];
    const policy = { privateOwners: [audienceLabel] };
    await (await formCoalition(buyer, { goal: 'Merger', skills, to: [scouts[0]!.did], policy })).ended;

    expect(await read()).toContain('s0 delivers "(private)"');
    expect(JSON.stringify(events)).not.toContain('Merger');
  }));

test('an erased claim or space leaves no text in the timeline', () =>
  onFarm([0.8], async ({ grower, buyer, scouts, events, read }) => {
    const claim = await grower.graph.claim('Ida is ill');
    const skills = [{ skill: '[skill:probe]', content: 'north' }];
    const team = await formCoalition(buyer, { goal: 'Visit Ida', skills, to: [scouts[0]!.did] });
    await team.ended;
    expect((await read()).filter((line) => line.includes('Ida'))).toHaveLength(2);
    expect(JSON.stringify(events)).not.toContain('is ill');

    await grower.graph.erase(claim);
    await moderateSpace(buyer, team.id).erase();
    expect((await read()).join()).not.toContain('Ida');
  }));

test('a flood of claims is cut with a notice', () =>
  onFarm([], async ({ grower, read }) => {
    for (let count = 0; count < 110; count++) await grower.graph.claim(`Row ${count} is dry`);
    expect((await read()).slice(99)).toEqual([
      'grower claims: Row 99 is dry',
      expect.stringContaining('omits'),
    ]);
  }));

test('a node that is back within a second is not logged as down', () => {
  const core = { clock: { nowMs: () => 0 }, timers: { apply: vi.fn() }, note: vi.fn() };
  const log = new NodeStatusLog(core as unknown as PeerCore);
  log.noteDown('barn' as NodeId);
  log.noteDown('shed' as NodeId);
  log.noteUp('barn' as NodeId);

  const [, , onTimer] = core.timers.apply.mock.lastCall!;
  onTimer();
  expect(core.note.mock.calls).toEqual([[{ kind: 'node-down', peer: 'shed' }]]);
});
