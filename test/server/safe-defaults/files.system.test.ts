/** Which machines get a file, and how long it stays, if nobody sets anything. */
import { hash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { ServiceMachine } from '../../harness/service-machine.ts';
import { startTeam, type Team } from '../../harness/team.ts';
import { callNode } from './setup.ts';

let team: Team;
beforeAll(async () => {
  team = await startTeam();
}, 400_000);
afterAll(() => team.stop());

const pathOf = (sha256: string) => join(team.office.home, '.ampmesh/node/blobs', sha256);
const fetchAt = async (machine: ServiceMachine, sha256: string) =>
  (await callNode(machine, `/blobs/${sha256}`)).status;

/** Returns the hash of the attached file. */
async function askWith(content: string, ...flags: string[]): Promise<string> {
  await team.office.try(
    'ask',
    'Is this pay fair?',
    '--attach',
    team.office.write('pay.txt', content),
    '--timeout',
    '60s',
    ...flags,
  );
  return hash('sha256', content);
}

async function upload(body: string): Promise<string> {
  const sha256 = hash('sha256', body);
  expect((await callNode(team.office, `/blobs/${sha256}`, { method: 'PUT', body })).status).toBe(201);
  return sha256;
}

test('a bundle goes to no personal machine', async () => {
  const isBundle = (name: string) => readFileSync(pathOf(name)).readUint16BE() === 0x1f_8b;
  const bundles = readdirSync(pathOf('')).filter(isBundle);

  expect(bundles).toHaveLength(1);
  expect(await fetchAt(team.gpu, bundles[0]!)).toBe(200);
  expect(await fetchAt(team.laptop, bundles[0]!)).toBe(404);
});

test.for([[], ['--detach']])(
  'an attachment goes to no personal machine outside the team, from no copy %s',
  async (flags) => {
    const file = await askWith(`Tom earns 91,000 ${flags}`, ...flags);

    expect(await fetchAt(team.gpu, file)).toBe(200);
    expect(await fetchAt(team.laptop, file)).toBe(404);
  },
);

test('a personal machine gets the attachment of a question that its agent works on', async () => {
  const { office, laptop, llm } = team;
  const isRead = (content: string) => JSON.stringify(llm.calls).includes(content);
  laptop.write('adviser.yaml', `can: Judges whether pay is fair\nmodel: { url: "${llm.url}", name: citing }`);
  await laptop.run('add', 'adviser.yaml');
  await office.untilOutput(/adviser-0/, 'agents');

  for (const [content, ...flags] of [
    ['Ann earns 1'],
    ['Ben earns 2', '--agent', 'adviser-0'],
    ['Cy earns 3', '--detach'],
  ]) {
    const file = await askWith(content!, ...flags);
    await expect.poll(() => isRead(content!), { timeout: 60_000, message: content! }).toBe(true);
    expect(await fetchAt(laptop, file)).toBe(200);
  }
  await laptop.run('remove', 'adviser');
});

test('age deletes the file of an ended job, but no upload and nothing that a claim names', async () => {
  const attached = await askWith('Eve earns 5', '--agent', 'counter-0');
  const claimed = await askWith('An audit report', '--agent', 'counter-0');
  const uploaded = await upload('A manual');
  await team.office.run('graph', 'claim', `The audit report is the file ${claimed}`);

  const files = [attached, claimed, uploaded];
  const monthAgo = new Date(Date.now() - 31 * 86_400_000);
  for (const file of files) utimesSync(pathOf(file), monthAgo, monthAgo);
  await team.office.run('compact');
  expect(files.map((file) => existsSync(pathOf(file)))).toEqual([false, true, true]);
  expect(await fetchAt(team.laptop, uploaded)).toBe(200);
});

test('only an operator deletes an upload', async () => {
  const file = await upload('A draft');
  const authorization = `Bearer ${readFileSync(join(pathOf(''), '../token'), 'utf8').trim()}`;

  expect((await callNode(team.office, `/blobs/${file}`, { method: 'DELETE' })).status).toBe(403);
  expect(
    (await callNode(team.office, `/blobs/${file}`, { method: 'DELETE', headers: { authorization } })).status,
  ).toBe(204);
  expect(existsSync(pathOf(file))).toBe(false);
});
