/** "Book travel to NYC" on real nodes: team formation, choice of coordinator, and volunteering for unassigned work. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createTimeline } from '../../../cli/inspect/timeline.ts';
import { connectSpace, type Expert, type JobResult, runExpert, type Space } from '../../../client.ts';
import { readView } from '../../../node/local/node-client.ts';
import type { MeshEvent } from '../../../node/runtime/core/events.ts';
import type { Did } from '../../../protocol/brand.ts';
import { leaseMs } from '../../../protocol/job/coordination.ts';
import { coordinate } from '../../../protocol/job/roles.ts';
import { until } from '../../../test/harness/nodes.ts';
import { isLong } from '../../../test/tiers.ts';
import { teams } from '../../agents/catalog.ts';
import { startMesh, type TestMesh } from './mesh.ts';

const intent = 'Book travel to NYC';
const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
/** The goal for gaps and concerns. The long tier measures it here; `volunteers.system.test.ts` checks it in virtual time. */
const takenMs = 2_000;

let mesh: TestMesh;
beforeAll(async () => {
  mesh = await startMesh({ nodes: 3, agents: teams.travel, pace: 0, inputTimeoutMs: 1_000 });
});
afterAll(() => mesh.stop());

/** Names of those who ever held the lease to coordinate, in order, without repetitions. */
function coordinatorsOf({ view, names }: JobResult): string[] {
  const held = view.intentions
    .filter((intention) => intention.about.includes(coordinate))
    .map((intention) => intention.agent);
  return held.filter((did, at) => did !== held[at - 1]).map((did) => names.get(did) ?? did);
}

test('of fifteen agents three form the team by semantic search, and the guide coordinates although its offer was the lowest', async () => {
  // For a moment two may hold the lease: the job stays open until that has settled.
  const result = await mesh.ask(intent, [], { deadlineMs: 90_000, quietMs: leaseMs + 1_000 });
  expect(result.end).toBe('complete');
  const offers = new Map(result.offers.map((offer) => [offer.name, offer.confidence]));
  expect([...offers.keys()].sort()).toEqual(['flights', 'guide', 'hotels']);
  expect(offers.get('guide')).toBeLessThan(Math.min(offers.get('flights')!, offers.get('hotels')!));
  expect(result.names.get(result.context[0]!.agent)).toBe('guide');
  expect(coordinatorsOf(result).at(-1)).toBe('guide');
  const lease = result.view.intentions.findLast((intention) => intention.about.includes(coordinate))!;
  expect([lease.agent, lease.untilMs > lease.at]).toEqual([mesh.didOf('guide'), true]);
  expect(result.deliverable?.authorName).toBe('guide');
  // A job's timeline shows it to people.
  const { httpUrl, agentUrl, token } = mesh.nodes[0]!;
  const node = { name: 'n0', httpUrl, agentUrl, token };
  const lines: string[] = [];
  const timeline = createTimeline({
    startAtMs: 0,
    write: (line) => lines.push(String(line)),
    isColoured: false,
  });
  for (const event of await readView<MeshEvent[]>(node, '/events?since=-1&limit=20000')) {
    timeline.showEvent(event);
  }
  expect(lines.findLast((line) => line.includes('has the most context'))).toMatch(/guide +coordinates/);
});

/** Each text is of one trade or of several; none of the agents knows it. */
const gaps = [
  'local tips: where to eat and what to see in the evening',
  'the cheapest fare and the duration of the flight',
  'the price of a hotel for ten nights',
  'how to get around in the city',
  'a hotel near what there is to see, and how to get there',
];
const concerns = [
  'The hotel may be in the wrong area of the city.',
  'Will this work for somebody whose flight lands late at the airport?',
  'Ten nights in a hotel may cost too much.',
  'There may be nothing to see and do in the city for children.',
];

interface Planted {
  readonly gapTookMs: number;
  readonly concernTookMs: number;
  readonly gapTakers: number;
  readonly concernTakers: number;
}

/** One job with a requirement and a concern that the asker plants, for which no agent is named. */
async function runPlanted(at: number): Promise<Planted> {
  const gap = `gap-${at}`;
  let concern = '';
  let space: Space | undefined;
  const result = await mesh.ask(`${intent} (${at})`, [], {
    deadlineMs: 40_000,
    // Long enough for a second one to come as well.
    quietMs: 1_500,
    offerWindowMs: 700,
    isPrivate: true,
    onSpace(opened) {
      space = opened;
      const { goal, requirements } = opened.view();
      const listed = requirements.map(({ id, text }) => ({ id, text }));
      const planted = [...listed, { id: gap, text: gaps[at % gaps.length]! }];
      void opened.post({ type: 'broadcast', query: goal, job: true, requirements: planted });
      void opened.post({ type: 'concern', content: concerns[at % concerns.length]! }).then((id) => {
        concern = id;
      });
    },
  });
  expect(result.end, whatHappened(at, result)).toBe('complete');
  const entries = space!.entries();
  const plantedAt = entries.find(
    (entry) => entry.type === 'broadcast' && entry.requirements?.some((each) => each.id === gap),
  )!.at;
  const filled = result.view.contributions.filter((contribution) => contribution.meets.includes(gap));
  const answers = entries.filter((entry) => entry.type === 'answer' && entry.parent === concern);
  const takes = (id: string) =>
    mesh.notes.filter((note) => note.endsWith(`takes unclaimed work: ${id}`)).length;
  const raisedAt = entries.find((entry) => entry.id === concern)!.at;
  return {
    gapTookMs: Math.min(...filled.map((contribution) => contribution.at)) - plantedAt,
    concernTookMs: Math.min(...answers.map((answer) => answer.at)) - raisedAt,
    gapTakers: Math.max(
      filled.filter((contribution) => contribution.supersededBy === undefined).length,
      takes(gap),
    ),
    concernTakers: Math.max(answers.length, takes(concern)),
  };
}

/** For a job that did not end as it should. */
function whatHappened(at: number, { unmet, view, names }: JobResult): string {
  const name = (did: Did): string => names.get(did) ?? did;
  return JSON.stringify({
    job: at,
    unmet,
    concerns: view.concerns.map((concern) => [concern.content, concern.isOpen]),
    contributions: view.contributions.map((contribution) => [
      name(contribution.author),
      contribution.meets,
      contribution.supersededBy !== undefined,
      contribution.acceptedBy.map(name),
      contribution.changeWantedBy.map(name),
    ]),
    intentions: view.intentions.map((intention) => [
      name(intention.agent),
      intention.about,
      intention.at,
      intention.untilMs - intention.at,
    ]),
  });
}

test.runIf(isLong)(
  'a planted gap and a planted concern are each taken by one agent that nobody named, soon, in every job',
  async () => {
    const all: Planted[] = [];
    for (let job = 0; job < 20; job += 1) all.push(await runPlanted(job));
    const gapMs = all.map((result) => result.gapTookMs);
    const concernMs = all.map((result) => result.concernTookMs);
    console.log(`planted in ${all.length} jobs: gap ${spread(gapMs)}; concern ${spread(concernMs)}`);
    expect(all.map((result) => result.gapTakers)).toEqual(all.map(() => 1));
    expect(all.map((result) => result.concernTakers)).toEqual(all.map(() => 1));
    expect(Math.max(...gapMs, ...concernMs)).toBeLessThan(takenMs);
  },
  300_000,
);

test('eight equally fit agents that all claim at the same moment: one takes each of ten gaps, never two', async () => {
  const everybody: Expert = {
    judge: () => undefined,
    contribute: () => [],
    volunteers: () => 1,
    take: (open) => [{ type: 'proposal', content: { made: open.id }, meets: [open.id] }],
  };
  const agents = await Promise.all(Array.from({ length: 8 }, (_, at) => mesh.attach(`equal-${at}`)));
  const takes: string[] = [];
  const ends = agents.map((agent) =>
    runExpert(agent, everybody, {
      // No grace, and no spread: the delay by fitness and name is far shorter than a look at ten gaps takes.
      volunteer: { graceMs: -1_000 },
      onNote: (note) => {
        if (note.startsWith('takes')) takes.push(note);
      },
    }),
  );
  await until(async () => {
    const known = new Set(
      (await mesh.asker.query('agents')).items.map((item) => (item as { did: string }).did),
    );
    return agents.every((agent) => known.has(agent.did));
  });
  const ids = Array.from({ length: 10 }, (_, at) => `part-${at}`);
  // Which of them a busy machine lets meet is chance; a round in which none did is no race, and another follows.
  let mostClaimants = 0;
  for (let round = 0; round < 5 && mostClaimants < 2; round += 1) {
    takes.length = 0;
    const { space } = await connectSpace(
      mesh.asker,
      agents.map((agent) => agent.did),
      {
        goal: `ten parts that anybody can make, round ${round}`,
        requirements: ids.map((id) => ({ id, text: id })),
        isWitness: true,
      },
    );
    await until(() => space.view().requirements.every((requirement) => requirement.contributions.length > 0));
    await pause(500);
    const { requirements, intentions } = space.view();
    const claimants = ids.map(
      (id) =>
        new Set(
          intentions.filter((intention) => intention.about.includes(id)).map((intention) => intention.agent),
        ).size,
    );
    console.log(`ten gaps, claimed by ${claimants.join(', ')} of 8, ${takes.length} takes`);
    expect(requirements.map((requirement) => requirement.contributions.length)).toEqual(ids.map(() => 1));
    expect(takes.length).toBe(ids.length);
    mostClaimants = Math.max(...claimants);
  }
  for (const end of ends) end();
  expect(mostClaimants).toBeGreaterThan(1);
});

function spread(values: readonly number[]): string {
  const sorted = [...values].sort((a, b) => a - b);
  const at = (share: number): number =>
    sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))]!;
  return `median ${at(0.5)} ms, 90 % ${at(0.9)} ms, most ${sorted.at(-1)} ms`;
}
