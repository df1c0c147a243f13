/** Searches among simulated nodes on three continents, most of them hidden, while some nodes fail. */

import { meanOf, medianOf } from '../../../analysis/statistics.ts';
import { dot } from '../../../discovery/dht/bucket-keys.ts';
import type { SearchAnswer } from '../../../discovery/query.ts';
import type { Did } from '../../../protocol/brand.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import { makeCapabilityText } from '../../../sim/discovery/capability-texts.ts';
import { defineBehaviour, PeerWorld } from '../../../sim/peers/index.ts';
import { meterCost } from '../../../sim/peers/network-cost.ts';
import { Workload } from '../../../sim/peers/workload.ts';

/** One way, in ms, within and between Europe, North America and East Asia. */
const continentsMs = [
  [15, 50, 120],
  [50, 20, 80],
  [120, 80, 20],
];
const searchEveryMs = 300;

const hitCount = 3;

/**
 * Each search names the capability of one living agent. It counts if an agent with that capability comes first, and then
 * answers a question. A second search uses every other word of it. Recall compares the hits with a scan of all agents.
 */
export function measureSearches(nodeCount: number, searchCount: number, seed = 1) {
  const random = RandomStream.fromSeed(seed).split('searches');
  const texts = Array.from({ length: nodeCount }, () => makeCapabilityText(() => random.unit()));
  const answered = new Set<string>();
  const world = new PeerWorld({
    ...{ seed, peerCount: nodeCount, index: 'dht', eventsMax: 10 },
    link: { latency: { kind: 'regions', ms: continentsMs }, jitterShare: 0.1 },
    connections: { hiddenShare: 0.7 },
    behaviour: defineBehaviour((index) => ({
      capability: texts[index]!,
      on(message, context) {
        if (message.type === 'answer') answered.add(String(message.parent));
        if (message.type === 'question')
          context.send({ type: 'answer', to: message.from, parent: message.id, content: 'Yes' });
      },
    })),
  });
  new Workload(world).populate(60_000);
  world.run(70_000);
  const readCost = meterCost(world.connections!);
  world.run(60_000);
  const idle = readCost(60_000);

  const agents = random.shuffle(world.agents.slice(1));
  for (const { home } of agents.splice(0, nodeCount / 20)) world.crash(home);
  const textOf = new Map(agents.map(({ did, index }) => [did, texts[index]]));
  const [questions, timesMs]: [string[], number[]] = [[], []];
  let deadCount = 0;
  const { vectors } = world.places[0]!.peer!.capabilities;
  const recalls = { whole: [] as number[], partial: [] as number[] };
  const partialTimesMs: number[] = [];
  const searched: { readonly asker: (typeof agents)[number]; readonly text: string }[] = [];

  function recallOf(text: string, { skills }: SearchAnswer): number {
    const similarityTo = (other: string) => dot(vectors.embed(text), vectors.embed(other));
    const least = agents.map(({ index }) => similarityTo(texts[index]!)).sort((a, b) => b - a)[hitCount - 1]!;
    const living = skills[0]!.hits.filter(({ agent }) => textOf.has(agent));
    return living.filter(({ record }) => similarityTo(record.text) >= least).length / hitCount;
  }

  for (let at = 0; at < searchCount; at++) {
    const [asker, wanted] = [agents[random.below(agents.length)]!, agents[random.below(agents.length)]!];
    const [text, startedAtMs] = [texts[wanted.index]!, world.nowMs];
    world.places[asker.home]!.peer!.capabilities.find(
      { text, limit: hitCount },
      asker.did as Did,
      undefined,
      (found) => {
        const to = found.skills[0]?.hits[0]?.agent;
        deadCount += Number(to !== undefined && !textOf.has(to) && to !== world.agents[0]!.did);
        recalls.whole.push(recallOf(text, found));
        timesMs.push(world.nowMs - startedAtMs);
        if (textOf.get(to) === text)
          questions.push(asker.send({ type: 'question', to, content: 'Are you there?' }));
      },
    );
    // Another node asks, which has no connections from the first search.
    searched.push({ asker: agents[at % agents.length]!, text });
    world.run(searchEveryMs);
  }

  for (const { asker, text: whole } of searched) {
    const text = whole
      .split(' ')
      .filter((_, at) => at % 2 === 0)
      .join(' ');
    const startedAtMs = world.nowMs;
    world.places[asker.home]!.peer!.capabilities.find(
      { text, limit: hitCount },
      asker.did as Did,
      undefined,
      (found) => {
        recalls.partial.push(recallOf(text, found));
        partialTimesMs.push(world.nowMs - startedAtMs);
      },
    );
    world.run(searchEveryMs);
  }
  world.run(45_000);
  return {
    ...idle,
    foundShare: questions.length / searchCount,
    foundAndCalledShare: questions.filter((id) => answered.has(id)).length / searchCount,
    deadFirstShare: deadCount / searchCount,
    searchMsMedian: medianOf(timesMs),
    partialSearchMsMedian: medianOf(partialTimesMs),
    recall: meanOf(recalls.whole),
    partialRecall: meanOf(recalls.partial),
  };
}
