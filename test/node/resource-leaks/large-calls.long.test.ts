/** The values of large calls never reach a disk, however many calls there are. It needs Linux. */
import { randomUUID } from 'node:crypto';
import { globSync, readFileSync, statSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import {
  type AgentDefinition,
  createAgentKey,
  defineAgent,
  defineSkill,
  startAgents,
} from '../../../client.ts';
import type { NodeProcess } from '../../../node/local/spawn-node.ts';
import { nodesAsProcesses } from '../../harness/nodes.ts';
import { isLong } from '../../tiers.ts';
import { repeat } from './repeat.ts';

const callCount = isLong ? 10_000 : 200;
const roundCount = 10;
const valueBytes = 1_000_000;
const mark = 'A-private-text.';

async function start(definition: AgentDefinition, { agentUrl: url, agentToken: token }: NodeProcess) {
  const connect = async () => ({ nodes: [{ url, token }], key: await createAgentKey() });
  const [running] = await startAgents([definition], { connect });
  onTestFinished(() => running!.stop());
  return running!;
}

test(`${callCount} calls of 1 MB leave nothing on disk`, async () => {
  const mesh = nodesAsProcesses();
  onTestFinished(() => mesh.stop());
  const [near, far] = (await mesh.startSome(2)).nodes as [NodeProcess, NodeProcess];
  const measure = defineSkill({ name: 'measure', description: 'Measures a text' });
  await start(defineAgent({ name: 'worker', skills: [measure.handle((text) => `${text.length}`)] }), far);
  const caller = await start(defineAgent({ name: 'caller' }), near);

  const filling = mark
    .padEnd(1_000)
    .repeat(valueBytes / 1_000)
    .slice(36);
  const listFiles = () => globSync(`${mesh.folder}/**`).filter((path) => statSync(path).isFile());
  const filesBefore = listFiles();

  for (let round = 1; round <= roundCount; round++) {
    const count = callCount / roundCount;
    const outcomes = await repeat(count, 4, () => caller.call(measure, randomUUID() + filling));
    expect(outcomes).toEqual({ [valueBytes]: count });
    expect(listFiles()).toEqual(filesBefore);

    const storedBytes = filesBefore.reduce((sum, path) => sum + statSync(path).size, 0);
    const residentBytes = [near, far].map((node) => node.residentBytes());
    console.log(`After ${round * count} calls: ${storedBytes} bytes on disk, and ${residentBytes} resident.`);
  }
  expect(filesBefore.filter((path) => readFileSync(path).includes(mark))).toEqual([]);
});
