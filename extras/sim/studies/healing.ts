/** The agents of examples/on-call repair one random fault, and then the same again. */
import {
  type Agent,
  type AgentDefinition,
  connectAgent,
  createAgentKey,
  type ProgramContext,
  startAgents,
} from 'ampmesh/client';
import type { Runbook } from '../../../examples/on-call/contracts.ts';
import { runbook as usual } from '../../../examples/on-call/runbook.ts';
import { listAgents } from './healing-designs.ts';
import {
  answerQuery,
  type Cure,
  fleet,
  isBroken,
  scriptSources,
  sleep,
  statusByCure,
} from './healing-fleet.ts';

export const settings = { design: 'mesh', liars: 0, queryMs: fleet.queryMs };
type Context = ProgramContext<typeof settings>;

const cures = Object.keys(statusByCure) as Cure[];
const limitMs = 120_000;
/** As `ampmesh deploy` does, another host starts the agent of a crashed one after this time. */
const replaceMs = 16_000;

const hosts: { agent: Agent; nodes: Context['nodes'] }[] = [];
const shuffle = <Item>(items: readonly Item[]) =>
  items
    .map((item) => ({ item, lot: Math.random() }))
    .sort((a, b) => a.lot - b.lot)
    .map(({ item }) => item);

export default async function main(context: Context) {
  const { index, name } = context;
  const nodes = context.nodes.slice(0, 1);
  const agent = await connectAgent({ name, nodes, key: await createAgentKey(), reconnectMs: Infinity });
  agent.calls.serve('query', async ({ value }) => answerQuery(name, value as never));
  hosts[index] = { agent, nodes };
  fleet.hosts[index] = agent.did;

  if (index === 0) await runExperiment(context);
}

async function runExperiment(context: Context) {
  const { design, liars, queryMs } = context.settings;
  fleet.queryMs = queryMs;
  const firstFault = sleep(15_000 + Math.random() * 1_000);
  // The keepers form their group on first use, so the agents start well before the fault.
  await sleep(5_000);

  // All lots are drawn before the designs differ, so a seed gives each of them the same case.
  const [cure, wrongRemedy] = shuffle(cures) as [Cure, Cure];
  const looksLike = Math.random() < 0.25 ? wrongRemedy : cure;
  Object.assign(fleet, { cure, status: statusByCure[looksLike], hasDecoy: Math.random() < 0.5 });
  const lie = { liars: shuffle(usual.voters).slice(0, liars), remedy: wrongRemedy };
  const places = shuffle(hosts);

  const stateKey = await createAgentKey();
  const agents = listAgents(design, openRunbook(context), lie);
  await Promise.all(
    agents.map(async (one, at) =>
      keepRunning(one, places[at % places.length]!, { stateKey, key: await createAgentKey() }),
    ),
  );

  await firstFault;
  context.measure('repairSeconds', await injectFault());
  context.measure('repaired', Number(!isBroken()));
  if (!isBroken()) {
    await sleep(15_000);
    context.measure('repeatSeconds', await injectFault());
    await sleep(3_000);
  }
  context.measure('done', 1);
}

async function injectFault(): Promise<number> {
  const outage = { from: Date.now(), until: Infinity };
  fleet.outages.push(outage);
  while (isBroken() && Date.now() < outage.from + limitMs) await sleep(1_000);
  return Math.min(outage.until - outage.from, limitMs) / 1_000;
}

function openRunbook({ count }: Context): Runbook {
  const keys = new Set<string>();
  const isNew = (key: string) => !keys.has(key) && keys.add(key);
  count('wrongRemedies', 0);
  count('repeatedRemedies', 0);
  count('pages', 0);

  return {
    ...usual,
    llmQueries: 0,
    page: async (_, key) => void (isNew(key) && count('pages')),
    async act(action, key) {
      if (!isNew(key) || !(action in statusByCure)) return;
      if (action === fleet.cure && isBroken()) fleet.outages.at(-1)!.until = Date.now();
      else count(action === fleet.cure ? 'repeatedRemedies' : 'wrongRemedies');
    },
  };
}

type Keys = Record<'key' | 'stateKey', Awaited<ReturnType<typeof createAgentKey>>>;

async function keepRunning(definition: AgentDefinition, host: (typeof hosts)[number], keys: Keys) {
  const [running] = await startAgents([definition], {
    stateKey: keys.stateKey,
    connect: async () => ({ key: keys.key, nodes: host.nodes }),
    sources: scriptSources(host.agent),
    onLog: () => undefined,
    onWarning: () => undefined,
  });

  running!.agent.on('down', async () => {
    running!.agent.close();
    await sleep(replaceMs);
    await keepRunning(definition, shuffle(hosts).find(({ agent }) => agent.isUp)!, keys);
  });
}
