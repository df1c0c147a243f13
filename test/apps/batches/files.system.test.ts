/** On real nodes, the files of a batch go with its rows: at the keeper, and at a node that has only uploaded or read them. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createAgentKey, defineAgent, defineSkill, openRuns, startAgents } from '../../../client.ts';
import { nodesAsProcesses, until, untilKnown } from '../../harness/nodes.ts';

const render = defineSkill({ name: 'render', description: 'Renders a page', readOnly: true });
const pages = (tag: string) => [1, 2, 3].map((number) => `${tag}-${number}`);
const eightDaysAhead = '--import=data:text/javascript,const{now}=Date;Date.now=()=>now()+8*86400000';

test('files go with a deleted or an expired batch, and those of a named one stay', async () => {
  const mesh = nodesAsProcesses();
  onTestFinished(mesh.stop);
  const keeper = await mesh.start();
  const laptop = await mesh.start({ flags: ['--keepers', keeper.did, '--operators', keeper.did] });
  const listFiles = ({ name }: typeof keeper) => readdirSync(join(mesh.folder, name, 'blobs'));

  const nodes = [{ url: keeper.agentUrl, token: keeper.agentToken }];
  const renderer = defineAgent({
    name: 'renderer',
    skills: [render.handle((text) => text.padEnd(100_000, text))],
  });
  const [worker] = await startAgents([renderer], {
    connect: async () => ({ nodes, key: await createAgentKey() }),
  });
  const owner = await mesh.attach(laptop, 'owner');
  await untilKnown(owner, [worker!.agent]);
  const runs = openRuns(owner);

  const upload = await worker!.agent.blobs.put('own.txt', 'text/plain', Buffer.from('An upload stays.'));
  for (const name of ['kept', 'deleted', undefined]) {
    const id = await runs.startBatch(render, pages(name ?? 'unnamed'), { name });
    await runs.follow(id);
    expect(await Array.fromAsync(runs.results(id))).toHaveLength(3);
  }
  expect([keeper, laptop].map((node) => listFiles(node).length)).toEqual([13, 12]);

  await runs.delete('deleted');
  await until(() => listFiles(keeper).length === 9 && listFiles(laptop).length === 0);
  const outputs = (await Array.fromAsync(runs.results('kept'))).map(({ output }) => String(output).length);
  expect(outputs).toEqual([100_000, 100_000, 100_000]);

  await worker!.stop();
  await Promise.all([laptop.stop(), keeper.stop()]);
  await mesh.restart(0, { execArgv: [eightDaysAhead] });
  await until(() => listFiles(keeper).length === 5);
  expect(listFiles(keeper)).toContain(upload.sha256);
}, 600_000);
