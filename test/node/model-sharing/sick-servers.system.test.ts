/** A shared model's sick server goes last, and so does a model for which the callers of `ampmesh:auto` wait in vain. */
import { setTimeout as pause } from 'node:timers/promises';
import { beforeAll, expect, test } from 'vitest';
import { until } from '../../harness/nodes.ts';
import { runCommand } from '../permissions/scene.ts';
import { useScene } from './scene.ts';

const scene = useScene({ routerModels: ['first', 'second'] });
let callCount = 0;

beforeAll(() => scene.start(1, []));

/** Returns whether the call succeeded. */
async function call(model: string, signal: AbortSignal | null = null): Promise<boolean> {
  callCount += 1;
  const body = { model, messages: [{ role: 'user', content: `What does parcel ${callCount} weigh?` }] };
  const reply = await scene.call(0, 'POST /v1/chat/completions', body, { signal }).catch(() => undefined);
  await reply?.text();
  return reply?.ok === true;
}

type Call = Parameters<NonNullable<Awaited<ReturnType<typeof scene.serve>>['onCall']>>[0];

/** Shares one server for each model. The one that gets the first call is the sick one. */
async function share(models: readonly string[], sickness: (call: Call, count: number) => unknown) {
  const sick = { name: '', callCount: 0 };
  for (const [at, model] of models.entries()) {
    const name = `${model}-${at}`;
    const server = await scene.serve(model);
    server.onCall = (heldCall) => {
      sick.name ||= name;
      if (name !== sick.name) return heldCall.finish();
      sick.callCount += 1;
      return sickness(heldCall, sick.callCount);
    };
    scene.share(0, name, { url: server.url, concurrency: 4 });
  }
  for (const model of models) {
    await scene.untilListed(model, models.filter((candidate) => candidate === model).length);
  }
  return sick;
}

const fail = ({ response }: Call) => response.writeHead(500).end('{}');

test.each([
  ['failing', fail],
  ['flapping', (heldCall: Call, count: number) => (count % 2 === 0 ? heldCall.finish() : fail(heldCall))],
])('a %s server soon gets no calls, and is named', async (model, sickness) => {
  const sick = await share([model, model], sickness);
  for (let count = 0; count < 20; count++) expect(await call(model)).toBe(true);

  expect(sick.callCount).toBeLessThanOrEqual(5);
  const named = new RegExp(
    `${sick.name}-0 on n0 is avoided, because its work keeps failing[^]*for another \\d+ s`,
  );
  const read = async (path: string) =>
    (await scene.call(0, `GET ${path}`, undefined, { token: scene.mesh.nodes[0]!.token })).text();
  expect(await read('/metrics')).toContain(`${sick.name}-0",machine="n0",queue="",reason="failing"}`);
  for (const command of ['status', 'doctor']) {
    expect((await runCommand(scene.mesh.nodes[0]!, command)).text).toMatch(named);
  }
});

test('a hanging server goes last after its caller has given up', async () => {
  const sick = await share(['hanging', 'hanging'], () => undefined);
  const left = new AbortController();
  const first = call('hanging', left.signal);
  await until(() => sick.callCount === 1);
  expect(await call('hanging')).toBe(true);
  await until(() =>
    scene.mesh.nodes[0]!.peer.listAvoidedWorkers().some(({ reason }) => reason === 'overdue'),
  );
  left.abort();
  await first;

  for (let count = 0; count < 10; count++) await call('hanging', AbortSignal.timeout(8_000));
  expect(sick.callCount).toBeLessThanOrEqual(2);
});

test('`ampmesh:auto` leaves a slow favourite that hangs, although its callers wait less than twice its usual time', async () => {
  const sick = await share(
    ['first', 'second'],
    (heldCall, count) => count > 1 || pause(4_000).then(() => heldCall.finish()),
  );
  expect(await call('ampmesh:auto')).toBe(true);

  for (let count = 0; count < 10; count++) await call('ampmesh:auto', AbortSignal.timeout(6_000));
  expect(sick.callCount).toBeLessThanOrEqual(3);
});
