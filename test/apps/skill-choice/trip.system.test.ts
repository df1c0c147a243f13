/** The trip example as processes in both languages, from the terminal and from the chat, with a scripted LLM. */
import { readFileSync } from 'node:fs';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { listTools } from '../../../client.ts';
import { ampmesh, fromRoot, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';
import { openSharedVenv } from '../../python/venv.ts';
import { hasChromium, launchBrowser, watchFaults } from '../../web/browser.ts';
import { callRoute, linkOf } from '../../web/scene.ts';
import { createScript, type ScriptedStep, startLead } from './scripted-lead.ts';

const { mesh, launch, atEnd } = useIntegrationMesh();
const readme = readFileSync(fromRoot('examples/trip/README.md'), 'utf8');
const [trip = '', withTaxi = ''] = [...readme.matchAll(/ampmesh ask "(.*)"/g)].map(([, request]) => request);
const script = createScript();

const read = (results: string, field: string) =>
  [...results.matchAll(new RegExp(`"${field}": ?"(.*?)"`, 'g'))].map(([, value]) => value);
const flight: readonly ScriptedStep[] = [
  { skill: 'airport_code', input: () => ({ city: 'Lisbon' }) },
  { skill: 'airport_code', input: () => ({ city: 'New York' }) },
  {
    skill: 'find_flight',
    input: (results) => ({
      fromCode: read(results, 'code')[0],
      toCode: read(results, 'code')[1],
      date: '2027-05-03',
    }),
  },
];
const tripSteps: readonly ScriptedStep[] = [
  ...flight,
  {
    skill: 'book_hotel',
    input: (results) => ({ city: 'New York', check_in: read(results, 'arrivalDate')[0], nights: 3 }),
  },
  { skill: 'forecast', input: (results) => ({ city: 'New York', date: read(results, 'arrivalDate')[0] }) },
];

/** The operator's token may answer approvals, as that of a person on their own machine. */
const asOwner = () => ({ AMPMESH_TOKEN: mesh.nodes[0]!.token });
const ask = (request: string, ...flags: string[]) =>
  launch([...ampmesh, 'ask', request, ...flags], asOwner()).ended;
let untilTools: (count: number) => Promise<unknown>;

beforeAll(async () => {
  const node = await mesh.start({ name: 'laptop' });
  const watcher = await mesh.attach(0, 'watcher');
  untilTools = (count) => until(async () => (await listTools(watcher)).length === count);

  const env = { VIRTUAL_ENV: (await openSharedVenv()).folder };
  for (const file of ['agents.ts', 'agents.py']) startAgents(file, env);
  atEnd((await startLead([{ url: node.agentUrl, token: node.agentToken }], script)).stop);
  await untilTools(6);
  expect((await listTools(watcher)).filter(({ outputSchema }) => outputSchema)).toHaveLength(5);
}, 300_000);

function startAgents(file: string, env: object = {}): void {
  const path = fromRoot(`examples/trip/${file}`);
  launch([...ampmesh, 'agent', 'dev', path], env);
}

test('one sentence makes four agents work together, and the terminal asks twice', async () => {
  script.steps = tripSteps;
  const command = `'${ampmesh.join("' '")}' ask '${trip}'`;
  const { child, said, ended } = launch(['script', '-qefc', command, '/dev/null'], {
    ...asOwner(),
    NO_COLOR: '1',
  });
  const shown = () => said.stdout.replaceAll(/\r\n( {4}↪ )?/g, (_, goesOn) => (goesOn ? '' : '\n'));

  await until(() => /hotels asks: May an LLM call book_hotel with .*2027-05-04/s.test(shown()));
  child.stdin.write('y\n');
  await until(() => shown().includes('hotels asks: Which part of New York do you prefer?'));
  child.stdin.write('Chelsea\n');

  expect((await ended).code).toBe(0);
  expect(shown()).toMatch(/hotels +is working/);
  const { team } = JSON.parse(readFileSync(`${mesh.folder}/ampmesh-out/job.json`, 'utf8'));
  expect(team.sources[3].text).toContain('Chelsea Inn');
  expect(readFileSync(`${mesh.folder}/ampmesh-out/answer.md`, 'utf8').replaceAll('\\', '')).toContain(
    'Skills that ran: atlas/airport_code on laptop (2 times); airline/find_flight on laptop; hotels/book_hotel on laptop; weather/forecast on laptop.',
  );
});

test('a refused booking is missing', async () => {
  script.steps = tripSteps;
  const { code, stderr } = await ask(trip, '--answer', 'n');
  expect(code).toBe(1);
  expect(stderr).toMatch(/Missing: book hotel .*a person denied it/);
});

test('a token that may not approve is not asked to', async () => {
  script.steps = tripSteps;
  const node = mesh.nodes[0]!;
  const { child, said, ended } = launch([...ampmesh, 'ask', trip, '--answer', 'y']);
  const countWaiting = async () =>
    (await (await callRoute(node, '/approvals')).json()).filter(({ answer }: { answer?: object }) => !answer)
      .length;

  await until(async () => said.stderr.includes('waits for a person') && (await countWaiting()) === 1);
  child.kill('SIGINT');
  expect((await ended).code).toBe(130);
  expect(said.stderr).not.toContain('hotels asks');
  await until(async () => (await countWaiting()) === 0);
});

test.runIf(hasChromium)('the chat shows the agents at work, and takes the answers', async () => {
  script.steps = tripSteps;
  const node = mesh.nodes[0]!;
  const browser = await launchBrowser();
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  page.setDefaultTimeout(120_000);
  const faults = watchFaults(page, node.httpUrl);

  await page.goto(await linkOf(node));
  await page.getByRole('navigation').first().waitFor();
  await page.goto(`${node.httpUrl}/#/chat`);
  await page.getByLabel('Your question', { exact: true }).fill(trip);
  await page.keyboard.press('Enter');

  const card = page.getByRole('group', { name: 'hotels asks' });
  await card.getByRole('button', { name: 'Yes' }).click();
  await card.getByLabel('Your answer').fill('Harlem');
  await card.getByRole('button', { name: 'Answer' }).click();

  await page.getByText('Skills that ran: ').waitFor();
  expect(await page.locator('.steps li').allTextContents()).toContain('hotels is working');
  await page.getByRole('list', { name: 'Sources' }).getByRole('button').nth(3).click();
  await page.getByText('Harlem Inn').waitFor();
  expect(faults).toEqual([]);
});

test('a seventh agent is used as soon as it runs', async () => {
  const input = (results: string) => ({
    place: 'JFK',
    date: read(results, 'arrivalDate')[0],
    time: read(results, 'arrivalTime')[0],
  });
  script.steps = [...flight, { skill: 'order_taxi', input }];
  expect((await ask(withTaxi, '--answer', 'y')).code).toBe(1);

  startAgents('taxi.ts');
  await untilTools(7);
  const { code, stdout } = await ask(withTaxi, '--answer', 'y', '--json');
  expect(code).toBe(0);
  expect(JSON.parse(stdout).team.sources.at(-1).text).toContain('T-2027-05-04-06:40');
});
