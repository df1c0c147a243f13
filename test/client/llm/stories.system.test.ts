/** Two teams of agent files on three real nodes, with a scripted LLM, and a job's page in a real browser. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { ask, composeAnswer, defineAgent, type Self, startAgents } from '../../../client.ts';
import { ampmesh, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';
import { type HeldCall, type HeldServer, startHeldServer } from '../../node/model-sharing/scene.ts';
import { hasChromium, inspectView, launchBrowser, watchFaults } from '../../web/browser.ts';
import { callRoute, linkOf } from '../../web/scene.ts';
import { designRequest, designTeam, travelRequest, tripTeam } from './stories.ts';

const { mesh, launch, atEnd } = useIntegrationMesh();
const objection = 'Keep the JWT in an HttpOnly cookie, not in localStorage.';
const parts = {
  flights: 'Take F2 for $480.',
  guide: 'The museum and the jazz cellar cost $150.',
  hotels: 'Stay at the Alder Inn for $300.',
  local: 'The museum is closed on Saturday.',
  architect: 'One web service with one database.',
  backend: 'FastAPI, with a JWT in localStorage.',
  database: 'Tables for users, projects and tasks.',
};
let token: string;
let server: HeldServer;
let chair: Self;
let trip: Awaited<ReturnType<typeof runTeam>>;

function reply({ body }: HeldCall): string | object {
  const prompt = JSON.stringify(body.messages);
  const [field] = Object.keys(body.response_format?.json_schema?.schema.properties ?? {});
  const isDesign = prompt.includes('SaaS');
  const members = Object.keys(parts).filter((name) => name in (isDesign ? designTeam : tripTeam));
  const tasks = members.map((name) => ({ agent: `${name}-0`, task: `Write the ${name} part`, after: [] }));
  const plan = { action: 'split', tasks, constraints: [], missing: [], files: false };

  if (field === 'plan') return { plan: { ...plan, reviewer: isDesign ? 'security-0' : '' } };
  if (field === 'verdict') return { verdict: 'change', why: objection };
  if (field !== undefined) return { notes: [1] };

  const part = /``` your task.*?Write the (\w+) part/.exec(prompt)?.[1];
  if (part !== undefined) return parts[part as keyof typeof parts];

  const review = /(\[\d+\]) review/.exec(prompt)?.[1];
  const cite = (text: string) =>
    `${text} ${prompt
      .slice(0, prompt.indexOf(text))
      .match(/\[\d+\]/g)
      ?.at(-1)}`;
  return Object.values(parts)
    .filter((text) => prompt.includes(text))
    .map((text) => (review && text === parts.backend ? `${objection} ${review}` : cite(text)))
    .join('\n\n');
}

async function listOnline(team: object) {
  const agents = await chair.agent.listAgents();
  return agents.filter(({ name, isOnline, hasNotes }) => isOnline && hasNotes && name.slice(0, -2) in team);
}

async function runTeam(team: Record<string, object>) {
  const files = Object.entries(team).map(([name, fields]) => {
    const file = join(mesh.folder, `${name}.yaml`);
    writeFileSync(file, JSON.stringify({ ...fields, model: { url: server.url, name: 'mock' } }));
    return file;
  });
  const nodes = mesh.nodes.map(({ httpUrl }) => httpUrl).join();
  const running = launch([...ampmesh, 'agent', 'run', ...files, '--node', nodes, `--token=${token}`]);

  await until(async () => {
    expect(running.child.exitCode, running.said.stderr).toBeNull();
    return (await listOnline(team)).length === files.length;
  });
  return running;
}

beforeAll(async () => {
  const first = await mesh.start();
  while (mesh.nodes.length < 3) await mesh.start({ operators: [first.did] });
  const terms = { name: 'team', person: 'team', may: ['join'], expiresAt: Date.now() + 3_600_000 };
  ({ token } = await (await callRoute(first, '/tokens', terms)).json());
  await until(() => mesh.nodes.every(({ peer }) => peer.tokens.people.find('team') !== undefined));

  server = await startHeldServer('mock');
  atEnd(server.kill);
  server.onCall = (call) => {
    const said = reply(call);
    call.body.max_tokens = undefined;
    call.finish(typeof said === 'string' ? said : JSON.stringify(said));
  };

  const nodes = [{ url: mesh.nodes[0]!.agentUrl, token: first.agentToken }];
  const [started] = await startAgents([defineAgent({ name: 'chair' })], { nodes });
  atEnd(() => started!.stop(0));
  chair = started!;
  [trip] = await Promise.all([runTeam(tripTeam), runTeam(designTeam)]);
}, 180_000);

test('the agents of one command are spread over the named nodes', async () => {
  const byNode = Map.groupBy(await listOnline(tripTeam), ({ node }) => node);
  expect([...byNode.values()].map(({ length }) => length).sort()).toEqual([1, 1, 2]);
});

test('the travel specialists that fit a request offer, and each part reaches their answer', async () => {
  async function listOffers(request: string): Promise<string[]> {
    const offers = await chair.broadcast(request, { waitMs: 20_000 });
    return offers.map(({ name }) => name.slice(0, -2)).sort();
  }

  expect(await listOffers(travelRequest)).toEqual(['flights', 'guide', 'hotels']);
  expect(await listOffers('Who can help with booking travel to New York?')).toEqual(Object.keys(tripTeam));
  expect(server.calls).toEqual([]);

  const query =
    'Book travel to NYC for two from Chicago, with the Harbour Museum and some jazz. Just propose the plan.';
  const { text } = composeAnswer(await ask(chair.agent, { query }));
  for (const part of [parts.flights, parts.guide, parts.hotels, parts.local]) expect(text).toContain(part);
});

test.runIf(hasChromium)(
  'the page shows and credits a review, and misses no stopped travel agent',
  async () => {
    trip.child.kill('SIGINT');
    await trip.ended;
    await until(async () => (await listOnline(tripTeam)).length === 0);

    const node = mesh.nodes[0]!;
    const browser = await launchBrowser();
    atEnd(() => browser.close());
    const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
    page.setDefaultTimeout(60_000);
    const faults = watchFaults(page, node.httpUrl);
    await page.goto(`${await linkOf(node)}&page=chat`);
    await page.getByLabel('Your question').waitFor();
    await page.goto(`${node.httpUrl}/#/jobs`);
    await page.getByLabel('Your question').fill(designRequest);
    await page.getByRole('button', { name: 'Ask', exact: true }).click();

    await page.getByRole('button', { name: 'Ask again' }).waitFor();
    faults.push(...(await inspectView(page, 'design', { checksPhone: true })));
    const shown = await page.locator('main').textContent();
    expect(shown).toMatch(
      new RegExp(`Objections.*security-0.*Revised.*${objection}.*security-0: review`, 's'),
    );
    expect(shown).not.toMatch(/without some sources|was not asked|erased or unavailable/);
    expect(shown).toMatch(/Complete.*objects to the draft of the answer/s);
    expect(shown!.split('Objections')[0]).not.toContain(objection);
    expect(faults).toEqual([]);

    const { stdout: timeline } = await launch([...ampmesh, 'events', `--token=${node.token}`]).ended;
    expect(timeline.match(/\S+(?=\s+reviews)/g)).toEqual(['security-0']);
    expect(timeline).toContain(`claims: ${parts.backend}`);
    expect(timeline).not.toContain('erased or unavailable');
  },
);
