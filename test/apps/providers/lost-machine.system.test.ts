/** A call whose server's machine is lost may have been billed there, so every kind of agent says that its bill has a gap. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { Account } from '../../../client/internal.ts';
import { requestTask } from '../../../client.ts';
import { bin } from '../../harness/command.ts';
import { until } from '../../harness/nodes.ts';
import { type HeldServer, useScene } from '../../node/model-sharing/scene.ts';
import { type Askers, startAskers } from './askers.ts';

const scene = useScene();
const model = 'chat';
const names = ['ts', 'py', 'yaml-0'];
let farServer: HeldServer;
let askers: Askers;

beforeAll(async () => {
  await scene.start(2, []);
  farServer = await scene.serve(model);
  scene.share(1, 'far', { url: farServer.url, concurrency: names.length });
  await scene.untilListed(model, 1);

  askers = await startAskers(scene);
  const file = join(scene.mesh.folder, 'yaml.yaml');
  writeFileSync(file, `can: Answers questions\nmodel: mesh/${model}\n`);
  askers.run(process.execPath, bin, 'agent', 'run', file);
  await askers.untilAble('yaml-0');
}, 300_000);

/** Returns the agents whose spending the request's bill lists as unknown. */
async function askForUnknown(name: string, prompt: string): Promise<readonly string[] | undefined> {
  const { agent } = askers.user;
  if (name !== 'yaml-0') return (await askers.askForUsage(name, prompt))?.unknown;

  const { did } = (await agent.listAgents()).find((listed) => listed.name === name)!;
  const account = new Account(agent);
  await requestTask(agent, did, prompt, { terms: { account: account.address } });
  return (await account.close())?.unknown;
}

test('a bill has a gap only after a machine was lost', async () => {
  const askAll = (prompt: string) =>
    Promise.all(names.map((name) => askForUnknown(name, `${prompt} ${name}`)));
  expect(await askAll('Undisturbed')).toEqual([[], [], []]);

  farServer.calls.length = 0;
  farServer.onCall = () => undefined;
  const asking = askAll('Disturbed');
  await until(() => farServer.calls.length === names.length);

  scene.share(0, 'near', { url: (await scene.serve(model)).url });
  await scene.untilListed(model, 2);
  await scene.mesh.nodes[1]!.transport.stop();
  expect(await asking).toEqual(names.map((name) => [name]));
});
