/** What a part gets, spends and shows if its owner sets nothing, and with the wider word. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { readJoinLink } from '../../../server/join-link.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { answerInTerminal, askModel, callSkill, probeSource, startPaidProvider } from './setup.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-defaults-'));
const office = new ServiceMachine(join(folder, 'office'));
const readSaved = () => readFileSync(join(office.home, '.ampmesh/service.env'), 'utf8');
const provider = await startPaidProvider();

beforeAll(async () => {
  await office.run('up', '--name', 'office', ...(await ownPortFlags()));
  Object.assign(office.env, provider.env, { MAIL_KEY: 'for-the-mailer' });
  await office.run('add', 'openai');
});
afterAll(async () => {
  await office.try('down');
  await provider.stop();
  rmSync(folder, { recursive: true, force: true });
});

describe('a hosted model', () => {
  test('has a daily budget, and its refusal names the command that raises it', async () => {
    let reply = await askModel(office);
    for (let count = 1; reply.ok && count < 100; count++) reply = await askModel(office);

    expect(reply.status).toBe(429);
    expect(await reply.text()).toContain('ampmesh add openai --budget cost=20');
    expect(provider.spentDollars()).toBeGreaterThan(9);
    // The last call states a longer prompt than it has sent.
    expect(provider.spentDollars()).toBeLessThan(10.5);
  });

  test('has no limit with --budget none', async () => {
    await office.run('add', 'openai', '--budget', 'none');
    await expect.poll(async () => (await askModel(office)).status, { timeout: 60_000 }).toBe(200);
    while (provider.spentDollars() < 12) expect((await askModel(office)).status).toBe(200);
  });
});

describe('secrets', () => {
  test('a part gets none, or those of --env', async () => {
    await office.run('add', office.write('plain.ts', probeSource('plain')));
    await office.run('add', office.write('mailer.ts', probeSource('mailer')), '--env', 'MAIL_KEY');

    expect(await callSkill(office, 'plain', 'OPENAI_API_KEY')).toBe('unset');
    expect(await callSkill(office, 'plain', 'MAIL_KEY')).toBe('unset');
    expect(await callSkill(office, 'mailer', 'OPENAI_API_KEY')).toBe('unset');
    expect(await callSkill(office, 'mailer', 'MAIL_KEY')).toBe('for-the-mailer');
  });

  test('remove deletes a secret with the last part that names it', async () => {
    await office.run('add', 'plain.ts', '--env', 'MAIL_KEY');
    await office.run('remove', 'mailer');
    expect(readSaved()).toContain('MAIL_KEY');

    await office.run('remove', 'plain');
    await office.run('remove', 'openai');
    expect(readSaved()).not.toMatch(/MAIL_KEY|OPENAI_API_KEY/);
    expect(readSaved()).toContain('PATH=');
  });
});

describe('invitations and shares', () => {
  for (const name of ['handbook', 'diary', 'menu', 'plans']) {
    office.write(`${name}/text.md`, `This is the ${name}.`);
  }

  test('an invitation needs the kind of machine, which a terminal asks for', async () => {
    expect(await office.try('invite', 'carol')).toMatchObject({
      code: 2,
      out: '',
      said: expect.stringMatching(/--person.*--serve-only.*--trusted/s),
    });
    expect(await office.run('invite', '--list', '--json')).toMatch(/^\[\]/);

    await office.run('invite', 'server', '--trusted');
    await answerInTerminal(office, ['invite', 'web'], { 'Which kind': 'serve-only' });
    expect(await office.run('invite', '--list')).toMatch(
      /^(?=.*server \(trusted\))(?=.*web \(serve-only\))/s,
    );
  });

  test('without people, a folder is open, and the first person needs a yes', async () => {
    expect(await office.run('add', 'handbook')).toContain('open to the whole mesh');

    for (const words of [
      ['invite', '--person'],
      ['people', 'add'],
    ]) {
      const { code, out, said } = await office.try(...words, 'bob');
      expect({ code, out }).toEqual({ code: 2, out: '' });
      expect(said).toMatch(/handbook.*--yes/s);
    }
    await office.run('invite', '--person', 'bob', '--yes');
    await office.run('invite', '--person', 'dana');
  });

  test.for([
    ['add', 'diary'],
    ['add', '--source', 'echo 1'],
    ['share', 'diary'],
  ])('with people, %s %s needs an audience', async (words) => {
    const { code, said } = await office.try(...words);
    expect(code).toBe(2);
    expect(said).toMatch(/--with.*--open/s);
    expect((await office.status()).service!.parts.map(({ name }) => name)).toEqual(['handbook']);
  });

  test('--open or an answer in a terminal opens a new share, and a known one needs neither', async () => {
    expect(await office.run('add', 'menu', '--open')).toContain('open to the whole mesh');
    expect(await answerInTerminal(office, ['add', 'plans'], { 'Who may read': 'all' })).toContain(
      'open to the whole mesh',
    );
    expect(await office.run('add', 'handbook', '--files')).toContain('open to the whole mesh');
  });

  test('a share that is removed and added again keeps its exclusions', async () => {
    office.write('menu/recipes/secret.md', 'Add more salt.');
    await office.run('add', 'menu', '--exclude', 'recipes/');
    await office.run('remove', 'menu');

    const preview = JSON.parse(await office.run('add', 'menu', '--dry-run', '--json'));
    expect(preview.files).toMatchObject([{ file: 'text.md' }]);
    expect((await office.try('add', 'menu', '--open')).said).toContain('Excluded: recipes/');
  });

  test('what the owner has chosen is no grant of an upgrade', async () => {
    expect(JSON.parse(await office.run('access', 'tighten', '--json'))).toEqual({
      grants: [],
      isApplied: false,
    });
  });
});

test('init creates a swarm key, unless it gets --open', async () => {
  const init = async (folder: string, ...flags: string[]) =>
    readJoinLink(JSON.parse(await office.run('init', '--dir', folder, '--json', ...flags)).link);

  expect((await init('closed')).swarmKey).toMatch(/^[\da-f]{64}$/);
  expect((await init('open', '--open')).swarmKey).toBeUndefined();
  expect(readFileSync(join(office.home, 'open/ampmesh.yaml'), 'utf8')).toContain('open: true');
});

test('a node without a key refuses an address beyond loopback', async () => {
  const { code, said } = await office.try(
    'node',
    '--data',
    'lone',
    '--port',
    '0',
    '--listen',
    '/ip4/198.51.100.1/tcp/0',
  );
  expect(code).toBe(2);
  expect(said).toContain('--open');
});

test('tighten makes a mesh invite-only that an upgrade has left open', async () => {
  // A real one would listen beyond loopback. `server/open-mesh.test.ts` shows that it gets this record.
  office.write('.ampmesh/node/inherited-grants.json', '{"open":true}');
  await office.run('mesh', 'open');

  const { grants } = JSON.parse(await office.run('access', 'tighten', '--yes', '--json'));
  expect(grants).toMatchObject([{ kind: 'mesh' }]);
  expect(JSON.parse(await office.run('mesh', 'members', '--json')).invitedOnly).toBe(true);
});
