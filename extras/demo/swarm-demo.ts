/** Five nodes shorten one tour. Only the two faults are scripted: one agent reports false scores, and one node is killed. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  antWorker,
  type Cities,
  distanceIn,
  joinSwarms,
  listSwarms,
  runSwarm,
  Swarm,
  shortestTour,
  startSwarm,
} from '../../apps/swarm/client/index.ts';
import { describeSearch, showProgress, summariseSearch } from '../../cli/swarm/describe-search.ts';
import { exitCodes } from '../../cli/terminal/exit.ts';
import { json, type Line, print } from '../../cli/terminal/screen.ts';
import { type Agent, connectAgent, createAgentKey, sleep } from '../../client/connection/index.ts';
import { readView } from '../../node/local/node-client.ts';
import { type DemoMesh, startDemoMesh } from './demo-mesh.ts';

interface SwarmDemoInit {
  readonly out: string;
  readonly isJson: boolean;
  /** Without it, the demo is short and ends by itself. */
  readonly stopped: Promise<void> | undefined;
}

const names = ['ada', 'bo', 'cy', 'dee', 'eli'];
const cityCount = 500;

export async function runSwarmDemo(init: SwarmDemoInit): Promise<void> {
  const say = (...lines: Line[]) => void (init.isJson || print(...lines));
  const folder = join(init.out, `.mesh-${process.pid}`);
  const ended = new AbortController();
  const agents: Agent[] = [];
  void init.stopped?.then(() => ended.abort());
  say(
    `Starting ${names.length} nodes on this machine. Their agents will shorten a tour of ${cityCount} random cities, with no leader.`,
  );
  const mesh = await startDemoMesh({
    folder,
    names,
    nodeCount: names.length,
    mesh: `demo-${process.pid}`,
    pace: 1,
  });
  try {
    for (const [at, name] of [...names.map((name) => `ant-${name}`), 'liar'].entries()) {
      const { agentUrl: url, agentToken: token } = mesh.nodes[at] ?? mesh.nodes[2]!;
      agents.push(await connectAgent({ name, nodes: [{ url, token }], key: await createAgentKey() }));
    }
    await search(mesh, agents, { ...init, say, signal: ended.signal });
    if (init.stopped !== undefined) {
      say('', 'The mesh stays up, and "ampmesh open" prints another link. Ctrl-C ends it.');
    }
    await init.stopped;
  } catch (error) {
    if (!ended.signal.aborted) throw error;
  } finally {
    ended.abort();
    for (const agent of agents) agent.close();
    await mesh.stop();
    rmSync(folder, { recursive: true, force: true });
  }
}

async function search(
  { nodes }: DemoMesh,
  agents: readonly Agent[],
  { out, isJson, stopped, say, signal }: SwarmDemoInit & { say(...lines: Line[]): void; signal: AbortSignal },
): Promise<void> {
  const user = agents[0]!;
  const starter = agents.at(-2)!;
  const liar = agents.at(-1)!;
  // An ant needs milliseconds. The pause lets a person follow.
  const [attempts, pauseMs] = stopped === undefined ? [80, 500] : [150, 3_000];
  const data: Cities = Array.from({ length: cityCount }, () => [
    Math.round(Math.random() * 1_800),
    Math.round(Math.random() * 1_000),
  ]);
  const { id } = await startSwarm(starter, shortestTour, {
    title: `Shorten a tour of ${cityCount} cities`,
    data,
    start: findGreedyTour(data),
    attempts,
    byzantine: true,
  });
  async function follow(agent: Agent): Promise<Swarm> {
    while ((await listSwarms(agent)).length === 0) await sleep(100, signal);
    return Swarm.open(agent, id);
  }
  const swarm = await follow(user);
  const { view } = swarm;
  for (const agent of agents) (await follow(agent)).close();
  const { code } = await readView<{ code: string }>(nodes[0]!, '/page/links', { method: 'POST' });
  const link = `${nodes[0]!.httpUrl}/#code=${code}&page=swarms/${id}`;
  if (stopped !== undefined) say('', `Watch it live: ${link}`, '');
  say(
    `${starter.name} has published the search. The other agents find it, follow each other's traces, and bid to verify records.`,
  );

  async function injectFaults(): Promise<void> {
    const own = await follow(liar);
    for (const share of [0.1, 0.25, 0.4]) {
      while (view.attemptCount < attempts * share) await swarm.changed(signal);
      const { id: parent, candidate, score } = view.best();
      await own.write({
        kind: 'attempt',
        nonce: `${share}`,
        worker: liar.name,
        idea: 'A shortcut',
        parents: [parent],
        candidate,
        score: Math.round(score * 0.7),
      });
    }
    while (view.attemptCount < attempts / 2) await swarm.changed(signal);
    starter.close();
    await nodes.at(-1)!.kill();
    say(`The node ${names.at(-1)}, which started the search, was killed. The others continue.`);
  }

  const ant = antWorker();
  const paced: typeof ant = {
    ...ant,
    propose: (context) =>
      sleep(pauseMs * (0.5 + Math.random()), context.signal).then(() => ant.propose(context)),
  };
  const member = { workers: [paced, paced], signal };
  for (const agent of agents.slice(1, -1)) void joinSwarms(agent, shortestTour, member);
  while (view.members.size < names.length - 1) await swarm.changed(signal);
  const [result] = await Promise.all([runSwarm(swarm, shortestTour, member), injectFaults()]).finally(
    showProgress(swarm, say, { everyMs: 3_000, attemptLinesMax: 0 }),
  );
  const certificateFile = join(out, 'swarm-certificate.json');
  if (result.certificate !== undefined) writeFileSync(certificateFile, JSON.stringify(result.certificate));
  const report = { ...summariseSearch(swarm, result), ...(result.certificate && { certificateFile }) };
  if (isJson) print(json({ nodes: nodes.length, link, ...report }));
  say('', ...describeSearch({ ...report, helped: [] }, { canContinue: false }));
  if (!result.isImproved) process.exitCode = exitCodes.failure;
}

/** Always goes to the nearest unvisited city. */
function findGreedyTour(cities: Cities): number[] {
  const distance = distanceIn(cities);
  const left = new Set(cities.keys());
  const tour: number[] = [];
  while (left.size > 0) {
    const here = tour.at(-1) ?? 0;
    tour.push(left.values().reduce((a, b) => (distance(here, b) < distance(here, a) ? b : a)));
    left.delete(tour.at(-1)!);
  }
  return tour;
}
