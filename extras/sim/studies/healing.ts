/** The agents of examples/on-call repair one random fault, and then the same again. */
import { certifyReplicas, connectAgent, createAgentKey, type ProgramContext } from 'ampmesh/client';
import type { Runbook } from '../../../examples/on-call/contracts.ts';
import { runbook as usual } from '../../../examples/on-call/runbook.ts';
import { listAgents } from './healing-designs.ts';
import { answerQuery, type Cure, fleet, isBroken, sleep, statusByCure } from './healing-fleet.ts';
import { awaitPlace, startReplica } from './healing-hosts.ts';

export const settings = { design: 'mesh', liars: 0, replicas: 4, queryMs: fleet.queryMs };
type Context = ProgramContext<typeof settings>;

const cures = Object.keys(statusByCure) as Cure[];
const limitMs = 120_000;
const repeatAfterMs = 15_000;
/** A run continues this long after a repair, to count a remedy that another replica repeats. */
const watchMs = 5_000;

/** All hosts of a run share this module. */
const startMs = Date.now();
const usedKeys = new Set<string>();
let pagedAt = -Infinity;
let isDone = false;
let drawn: Awaited<ReturnType<typeof drawCase>> | undefined;

const shuffle = <Item>(items: readonly Item[]) =>
  items
    .map((item) => ({ item, lot: Math.random() }))
    .sort((a, b) => a.lot - b.lot)
    .map(({ item }) => item);

/** Runs on each host, and ends or freezes with it. */
export default async function main(context: Context) {
  const { index, name, settings } = context;
  const nodes = context.nodes.slice(0, 1);
  const host = await connectAgent({ name, nodes, key: await createAgentKey(), reconnectMs: Infinity });
  host.calls.serve('query', async ({ value }) => answerQuery(name, value as never));
  host.calls.serve('ping', async () => 'alive');
  fleet.hosts[index] = host.did;
  if (index === 0) drawn = await drawCase(context, host.mesh);

  // The keepers form their group on first use, so the agents start well before the fault.
  await sleep(startMs + 5_000 - Date.now());
  const { lie, ranking, stateKey, certify } = drawn!;
  // Any host may die, so each one advances the experiment.
  setInterval(() => advance(context), 1_000);

  const before = ranking.slice(0, ranking.indexOf(index)).map((at) => fleet.hosts[at]!);
  await awaitPlace(host, before, settings.replicas);
  const agents = listAgents(settings.design, openRunbook(context), lie, before);
  await startReplica(host, agents, { nodes, stateKey, certify, onLog: () => undefined });
}

/** All lots are drawn before the designs differ, so a seed gives each of them the same case. */
async function drawCase({ settings, agentCount, count }: Context, mesh: string) {
  const [cure, wrongRemedy] = shuffle(cures) as [Cure, Cure];
  const looksLike = Math.random() < 0.25 ? wrongRemedy : cure;
  fleet.cure = cure;
  fleet.status = statusByCure[looksLike];
  fleet.hasDecoy = Math.random() < 0.5;
  fleet.queryMs = settings.queryMs;
  // The scenario's machines fail in the middle of this range.
  fleet.outages.push({ from: startMs + 13_000 + Math.random() * 5_000, until: Infinity });
  for (const counter of ['wrongRemedies', 'repeatedRemedies', 'pages']) count(counter, 0);

  return {
    lie: { liars: shuffle(usual.voters).slice(0, settings.liars), remedy: wrongRemedy },
    ranking: shuffle(Array.from({ length: agentCount }, (_, index) => index)),
    stateKey: await createAgentKey(),
    certify: await certifyReplicas(mesh),
  };
}

function advance({ measure }: Context): void {
  const { outages } = fleet;
  const { from, until } = outages.at(-1)!;
  if (isDone || Date.now() < Math.min(until + watchMs, from + limitMs)) return;
  if (outages.length === 1 && !isBroken()) {
    outages.push({ from: until + repeatAfterMs, until: Infinity });
    return;
  }

  isDone = true;
  const [first, second] = outages.map((outage) => Math.min(outage.until - outage.from, limitMs) / 1_000);
  measure('repairSeconds', first!);
  if (second !== undefined) measure('repeatSeconds', second);
  measure('repaired', Number(second !== undefined));
  measure('unpaged', Number(isBroken() && pagedAt < from));
  measure('done', 1);
}

function openRunbook({ count }: Context): Runbook {
  const isNew = (key: string) => !usedKeys.has(key) && usedKeys.add(key);

  return {
    ...usual,
    llmQueries: 0,
    async page(_, key) {
      if (!isNew(key)) return;
      pagedAt = Date.now();
      count('pages');
    },
    async act(action, key) {
      if (!isNew(key) || !(action in statusByCure)) return;
      if (action === fleet.cure && isBroken()) fleet.outages.at(-1)!.until = Date.now();
      else count(action === fleet.cure ? 'repeatedRemedies' : 'wrongRemedies');
    },
  };
}
