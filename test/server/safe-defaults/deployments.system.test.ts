/** What `deploy` refuses or reports if its user sets nothing, and what the wider word allows. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { startPaidProvider } from './setup.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-guards-'));
const office = new ServiceMachine(join(folder, 'office'));
const provider = await startPaidProvider();
const deploy = (project: string, ...flags: string[]) =>
  office.try('deploy', project, '--trial', '0s', ...flags);

beforeAll(async () => {
  await office.run('up', '--name', 'office', ...(await ownPortFlags()));
  await office.run('deploy', 'allow');
  Object.assign(office.env, provider.env);
  await office.run('add', 'openai');
});
afterAll(async () => {
  await office.killAll();
  await provider.stop();
  rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
});

test('an agent whose model does not exist is deployed only with --force', async () => {
  const direct = (name: string) =>
    `{ url: "${provider.env.OPENAI_BASE_URL}", name: ${name}, key: env:OPENAI_API_KEY }`;
  function deployPoet(model: string, ...flags: string[]) {
    office.write('poet/poet.yaml', `can: Writes poems\nmodel: ${model}\n`);
    return deploy('poet', ...flags);
  }
  const refusal = { code: 1, out: expect.stringMatching(/gpt-55 of poet does not answer.*--force/) };

  expect(await deployPoet('mesh/gpt-55')).toMatchObject(refusal);
  expect(await deployPoet('mesh/gpt-5')).toMatchObject({ code: 0 });
  expect(await deployPoet(direct('gpt-55'))).toMatchObject(refusal);
  expect(await deployPoet(direct('gpt-5'))).toMatchObject({ code: 0 });
  expect(await deployPoet(direct('gpt-55'), '--force')).toMatchObject({ code: 0 });
  expect(provider.spentDollars()).toBe(0);
});

function deployCart(version: number, ...flags: string[]) {
  const state = `{ name: 'cart', initial: { count: 0 }, version: ${version}${version > 1 ? ', migrate: (old) => old' : ''} }`;
  office.write(
    'cart/cart.ts',
    `import { defineAgent, defineSkill } from 'ampmesh';
const put = defineSkill({ name: 'put', description: 'Counts', state: ${state} });
export const agent = defineAgent({ name: 'cart', skills: [put.handle((_, __, { state }) => String(++state.count))] });`,
  );
  return deploy('cart', ...flags);
}

test('older code is refused once a key is migrated, also after a removal', async () => {
  const refusal = { code: 1, out: expect.stringMatching(/state cart has keys of version 2.*--force/) };
  const put = () => office.run('tools', 'call', 'put', 'tea', '--key', 'kim');

  expect(await deployCart(2)).toMatchObject({ code: 0 });
  expect(await deployCart(1)).toMatchObject({ code: 0 });
  // This key is listed first, and stays at version 1.
  await office.run('tools', 'call', 'put', 'tea', '--key', 'ada');
  expect(await deployCart(2)).toMatchObject({ code: 0 });
  expect(await put()).toBe('1\n');
  expect(await deployCart(1)).toMatchObject(refusal);
  expect(await put()).toBe('2\n');

  await office.run('deploy', 'remove', 'cart');
  expect(await deployCart(1)).toMatchObject(refusal);
  expect(await deployCart(1, '--force')).toMatchObject({ code: 0 });
});

test('`trial` says at once that it cannot try a skill with a state', async () => {
  await deployCart(2, '--environment', 'staging');
  const cases = office.write('cases.yaml', '- { ask: tea, expect: "1" }\n- { ask: milk, expect: "1" }\n');

  const { code, said } = await office.try('trial', 'cart', 'cart~staging', '--cases', cases);
  expect([code, said]).toEqual([2, expect.stringMatching(/put .* has a state/)]);
  expect(said).not.toContain('1/2');
});

test('`deploy remove` names the queue and the schedule that lose their only worker', async () => {
  office.write('mailer/mailer.yaml', 'can: Sends mail\nrun: [cat]\nqueue: mails\n');
  await deploy('mailer');
  await office.run('queue', 'add', 'mails', 'first', '--wait');
  await office.run('queue', 'add', 'mails', 'report', '--id', 'nightly', '--cron', '0 3 * * *');

  expect((await office.try('deploy', 'remove', 'poet')).said).not.toContain('mails');
  const { said } = await office.try('deploy', 'remove', 'mailer');
  expect(said).toContain('The queue mails has lost its last worker');
  expect(said).toContain('ampmesh queue unschedule mails nightly');
});
