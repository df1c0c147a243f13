/** A real and a simulated run of the same agents have the same timeline, and that is the one which their rules predict. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readEvents } from '../../../cli/inspect/read-events.ts';
import { createAgentKey, startAgents } from '../../../client.ts';
import { createDescriber, formatEntry, isRoutine } from '../../../protocol/timeline/index.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import { runPeers } from '../../../sim/peers/index.ts';
import { nodesInProcess } from '../../harness/nodes.ts';
import { readFirstSeed } from '../../tiers.ts';
import { defineFarm, type Scout } from './farm.ts';

const nodeCount = 3;
const firstSeed = readFirstSeed(1);

/** The best bidder comes first, and fails with every second seed. */
function drawScouts(seed: number): readonly Scout[] {
  const random = RandomStream.fromSeed(seed);
  const names = random.shuffle(['ada', 'bo', 'cy', 'dee', 'eli']).slice(0, random.below(2) === 0 ? 3 : 5);
  return names.map((name, rank) => ({
    name,
    confidence: (95 - 15 * rank - random.below(5)) / 100,
    isBroken: rank === 0 && seed % 2 === 0,
    stance: random.below(2) === 0 ? 'support' : 'dispute',
    choice: random.below(2) === 0 ? 'yes' : 'no',
  }));
}

/** Each inner list is a chain of lines that must appear in this order. */
function predict(scouts: readonly Scout[]): readonly (readonly string[])[] {
  const [first, second, third] = scouts as [Scout, Scout, Scout];
  const score = ({ confidence }: Scout) => (confidence ** 2 / 2).toFixed(2);
  const compare = (a: Scout, b: Scout) => `${score(a)} against ${score(b)} for ${b.name}`;
  const takeover = `${second.name} takes over "north" from ${first.name} (the best score left, ${compare(second, third)})`;
  const claim = 'grower claims: The north field is dry';
  const question = `grower calls a vote: Water it? (majority, ${scouts.length} voters)`;
  const isYes = 2 * scouts.filter(({ choice }) => choice === 'yes').length > scouts.length;

  return [
    [
      'grower calls for bids: Survey the farm',
      ...scouts.map(
        (scout) =>
          `${scout.name} bids ${scout.confidence.toFixed(2)} (reputation 0.50, score ${score(scout)})`,
      ),
      `${first.name} wins "north" (the best score, ${compare(first, second)})`,
      ...(first.isBroken ? [`grower drops ${first.name} (it failed at a part)`, takeover] : []),
      `${(first.isBroken ? second : first).name} delivers "north"`,
      'grower has all results',
      claim,
      question,
    ],
    ...scouts.map(({ name, stance }) => [claim, `${name} ${stance}s the claim: The north field is dry`]),
    ...scouts.map(({ name, choice }) => [
      question,
      `${name} votes ${choice}`,
      `grower gets the outcome: ${isYes ? 'yes' : 'no'}`,
    ]),
  ];
}

/** A line names a machine only if the node knows that name, and a busy computer may delay an award. */
const withoutCircumstances = (line: string) => line.replaceAll(/ on n\d+|; the part waited [\d.]+ s/g, '');

function simulate(scouts: readonly Scout[], seed: number, folder: string): readonly string[] {
  const program = join(folder, 'program.ts');
  const farm = JSON.stringify(join(import.meta.dirname, 'farm.ts'));
  writeFileSync(
    program,
    `import { defineFarm } from ${farm};\nexport const all = defineFarm(${JSON.stringify(scouts)});`,
  );

  const network = { latency: { kind: 'uniform', minMs: 1, maxMs: 50 } } as const;
  const phases = { bootMs: 500, runMs: 30_000, settleMs: 0 };
  const { events = [] } = runPeers({ peers: nodeCount, program, network, phases }, seed).result;
  expect(events).toContainEqual(expect.objectContaining({ who: 'grower', text: 'logs: done' }));
  return events
    .filter(({ what, kind }) => what === 'timeline' && kind !== 'log')
    .map(({ who, text, detail }) => `${who} ${text}${detail ? ` (${detail})` : ''}`)
    .map(withoutCircumstances);
}

test.each([0, 1, 2, 3].map((at) => firstSeed + at))(
  'real and simulated timelines agree, seed %i',
  async (seed) => {
    const scouts = drawScouts(seed);
    const chains = predict(scouts);
    const expected = [...new Set(chains.flat())].sort();
    const mesh = nodesInProcess();
    onTestFinished(() => mesh.stop());
    const simulated = simulate(scouts, seed, mesh.folder);
    expect(simulated.toSorted()).toEqual(expected);

    await mesh.startSome(nodeCount);
    const definitions = defineFarm(scouts);
    const done = Promise.withResolvers<unknown>();
    const agents = await startAgents(definitions, {
      async connect(name) {
        const node = mesh.nodes[definitions.findIndex((definition) => definition.name === name) % nodeCount]!;
        return { key: await createAgentKey(), nodes: [{ url: node.agentUrl, token: node.agentToken }] };
      },
      onLog: done.resolve,
      onWarning: () => undefined,
      onError: (name, error) => name === 'grower' && done.reject(error),
    });
    onTestFinished(async () => void (await Promise.all(agents.map((agent) => agent.stop(0)))));
    await done.promise;

    // The requester's node alone has the whole timeline, and the other nodes repeat none of it.
    for (const nodes of [mesh.nodes.slice(0, 1), mesh.nodes]) {
      async function readReal(): Promise<readonly string[]> {
        const { events } = await readEvents(nodes.map((node) => ({ ...node, name: 'node' })));
        // A busy computer may cause a notice or a suspicion.
        return events
          .flatMap(createDescriber())
          .filter((entry) => !isRoutine(entry) && entry.kind !== 'problem' && entry.kind !== 'machine')
          .map(formatEntry)
          .map(withoutCircumstances);
      }
      await expect.poll(async () => (await readReal()).toSorted(), { timeout: 30_000 }).toEqual(expected);

      for (const lines of [simulated, await readReal()]) {
        for (const chain of chains) expect(lines.filter((line) => chain.includes(line))).toEqual(chain);
      }
    }
  },
);
