/** The real embedding model from the hub, in its own process, in a mesh with a node that has none. */
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { type Agent, openMemory } from '../../../client.ts';
import {
  isSentenceModelInstalled,
  openSentenceEmbedder,
  sentenceModels,
} from '../../../node/adapters/embedders/index.ts';
import { fetchModelFiles } from '../../../node/adapters/embedders/model-files.ts';
import { modelSocket, releaseModels } from '../../../node/adapters/embedders/release-models.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';

const modelHome = process.env.AMPMESH_HOME!;
const mesh = nodesInProcess({ index: 'both' });
afterAll(() => mesh.stop());

test.skipIf(!isSentenceModelInstalled())(
  'nodes share one process that ends when idle, and keep what it computed',
  async () => {
    const modelsFolder = await fetchModelFiles(sentenceModels.auto, { home: modelHome });
    vi.stubEnv('AMPMESH_HOME', mesh.folder);
    const socket = join(mesh.folder, 'model/auto-2.sock');
    await mesh.start({ embedder: 'auto', embedderModelsFolder: modelsFolder });
    await mesh.start();
    const asker = await mesh.attach(0, 'asker');
    const tailor = await mesh.attach(1, 'tailor', [{ text: 'Hems trousers and takes in suits' }]);
    expect(existsSync(socket)).toBe(false);

    // Started here, to end sooner than a node's would; over what a killed one left behind.
    mkdirSync(dirname(socket));
    writeFileSync(socket, '');
    const own = await openSentenceEmbedder({ idleMs: 2_000, modelsFolder });
    const answered = new Promise((resolve) => own.start(resolve));
    own.embed('first', ['x']);
    expect(await answered).toMatchObject({ type: 'embedded' });
    const awake = setInterval(() => own.embed('awake', ['x']), 700).unref();

    const ratter = await mesh.attach(0, 'ratter', [{ text: 'Rodent control with traps and bait' }]);
    const spaceAt = (at: number) => mesh.nodes[at]!.peer.capabilities.index.spaceOf(ratter.did, 'main');
    await until(() => spaceAt(0) === 'minilm-1');
    const find = async (by: Agent, via = 'gossip') => {
      const { items, explain } = await by.query('discover', undefined, {
        via,
        skills: ['mice in the loft', 'my pants are too long'],
      });
      return [
        /minilm-1|words-2/.exec(JSON.stringify(explain))?.[0],
        ...(items as { hits: { agent: string }[] }[]).map(({ hits }) => hits[0]?.agent),
      ];
    };
    const patient = { interval: 200 };
    for (const via of ['gossip', 'dht']) {
      await expect.poll(() => find(asker, via), patient).toEqual(['minilm-1', ratter.did, tailor.did]);
      await expect.poll(() => find(tailor, via), patient).toEqual(['words-2', ratter.did, tailor.did]);
    }

    await mesh.attach(0, 'bank', [
      {
        text: 'routing',
        examples: ['what is the routing number of my checking account', 'I need my bank’s ABA code'],
      },
    ]);
    const isFit = async (text: string) =>
      (await asker.discover(text))[0]!.hits.find(({ record }) => record.text === 'routing')?.isFit;
    await expect.poll(() => isFit('which number identifies my bank for a wire transfer'), patient).toBe(true);
    await expect.poll(() => isFit('what is the number of my hotel suite'), patient).toBe(false);

    // The same words in another order, which only the embedding model can distinguish.
    const memory = openMemory(asker, 'commons');
    const texts = ['flights from Rome to Oslo', 'flights from Oslo to Rome'];
    for (const text of texts) await memory.claim({ type: 'fact', text });
    for (const text of texts) {
      await expect.poll(async () => (await memory.query({ text }))[0]?.body.text, patient).toBe(text);
    }

    clearInterval(awake);
    await until(() => !existsSync(socket));
    ratter.close();
    await mesh.nodes[0]!.stop();
    await mesh.restart(0);
    expect(spaceAt(0)).toBe('minilm-1');
    expect((await find(await mesh.attach(0, 'later')))[0]).toBe('minilm-1');
    expect(existsSync(socket)).toBe(false);
  },
);

test.skipIf(!isSentenceModelInstalled())(
  'the process ends with the service, unless another program uses it',
  async () => {
    const modelsFolder = await fetchModelFiles(sentenceModels.auto, { home: modelHome });
    const machine = new ServiceMachine(join(mesh.folder, 'm'));
    onTestFinished(async () => void (await machine.try('down')));
    Object.assign(machine.env, { AMPMESH_EMBEDDER: 'auto', AMPMESH_EMBEDDER_MODELS_FOLDER: modelsFolder });
    const home = join(machine.home, '.ampmesh');
    const socket = modelSocket(home, 'auto');
    machine.write('Documents/leave.md', 'Every employee has 30 vacation days.');
    await machine.run('up', ...(await ownPortFlags()));
    await machine.run('add', 'Documents');
    await machine.untilOutput(/hybrid search/, 'logs');
    await machine.run('search', 'holidays');
    expect(existsSync(socket)).toBe(true);
    await machine.run('down');
    expect([socket, modelSocket(home, 'auto', 0)].filter(existsSync)).toEqual([]);

    const own = await openSentenceEmbedder({ home, idleMs: 20_000, modelsFolder });
    await new Promise((resolve) => {
      own.start(resolve);
      own.embed('first', ['x']);
    });
    await releaseModels(home);
    expect(existsSync(socket)).toBe(true);
  },
);
