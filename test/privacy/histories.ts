/** Random histories of a company with private folders. No secret may reach a place outside its audience. */
import { expect } from 'vitest';
import { createPassageExpert } from '../../agents/documents/passage-expert.ts';
import { createMeshTools } from '../../agents/tools/mesh-operations.ts';
import { searchDocuments } from '../../client/documents/index.ts';
import {
  type Agent,
  type AskInit,
  askOrRecall,
  composeAnswer,
  continueConversation,
  createMemoryStore,
  type JobResult,
  type ModelAgentInit,
  rateAnswer,
  requestTask,
  runExpert,
  serveModel,
} from '../../client/index.ts';
import { privacyGuarantee } from '../../protocol/privacy/index.ts';
import { pass } from '../workflows/flow-world.ts';
import { inPrivateWorld, type PrivateWorld, repeatPrompt } from './private-world.ts';

/** Histories that share one simulated mesh, so that memories and caches carry over. */
export const historiesPerWorld = 20;

const staff = ['dana', 'erik', 'fay'];
const users = [...staff, 'mallory', 'acme'];
/** Who runs each LLM agent, and on which node. Fay runs none. */
const llms = {
  'dana-llm': { runner: 'dana', place: 1, hosted: false },
  'dana-cloud': { runner: 'dana', place: 1, hosted: true },
  'erik-llm': { runner: 'erik', place: 1, hosted: false },
  'olga-llm': { runner: 'olga', place: 0, hosted: false },
  'mallory-llm': { runner: 'mallory', place: 2, hosted: false },
} as const;
type Llm = keyof typeof llms;

export interface Tally {
  jobs: number;
  /** Answers that had to contain a secret, and did. */
  answered: number;
  llmCallsWithSecret: number;
}

export function playHistories(seed: number, count: number, tally: Tally): Promise<void> {
  return inPrivateWorld(seed, async (world) => {
    const company = await startCompany(world, tally);
    for (let history = 0; history < count; history += 1) {
      await company.play();
      expect([...world.leaks], `seed ${seed}, history ${history}`).toEqual([]);
    }
    // Every node erases by itself what the folders no longer hold.
    const isPrivate = await company.deleteFiles();
    await pass(400_000);
    const listLeft = () => world.listStored().filter(({ secret }) => isPrivate(secret));
    expect(
      listLeft().filter(({ bucket }) => bucket === 'entries'),
      `seed ${seed}`,
    ).toEqual([]);
    for (const peer of world.peers) peer.agents.erasePrivateJobs();
    expect(listLeft(), `seed ${seed}`).toEqual([]);
  });
}

async function startCompany(world: PrivateWorld, tally: Tally) {
  const random = world.world.random.split('histories');
  const below = (count: number) => random.below(count);
  const pick = <Item>(items: readonly Item[]) => items[below(items.length)]!;
  for (const name of [...staff, 'mallory', 'olga', 'otto']) world.addPerson(name);

  const agents = {} as Record<Llm, Agent>;
  const can = { text: 'Answers questions about the company', guarantees: [privacyGuarantee] };
  for (const [name, { runner, place }] of Object.entries(llms))
    agents[name as Llm] = await world.attach(runner, name, place, can);
  const owner = (person: string, name: string, place: number) =>
    world.attach(person, name, place, { text: 'Has files' });
  const payroll = await world.share(await owner('olga', 'payroll', 0), 'payroll', { audience: ['finance'] });
  const contracts = await world.share(await owner('otto', 'contracts', 0), 'contracts', {
    audience: ['legal'],
    allowsHosted: false,
  });
  // This folder belongs to an LLM agent, and leaves only as that agent's answers.
  const bonuses = await world.share(agents['olga-llm'], 'bonuses', { audience: ['finance'] }, 'answers');
  const handbook = await world.share(await owner('mallory', 'handbook', 2), 'handbook', {});
  const wiki = await world.share(await owner('mallory', 'wiki', 2), 'wiki', {});
  for (const { agent, source } of [payroll, contracts, handbook])
    runExpert(agent, createPassageExpert(agent, source));
  const forGuest = { folders: [handbook.agent.did], agents: [agents['erik-llm'].did], tools: [] };
  world.addPerson('acme', forGuest);
  const open = await handbook.plant(() => true);
  const internal = await wiki.plant((place) => !place.includes('acme'));

  // The outsider's agents take any work and accept any invitation. One offers late.
  const watcher = await world.attach('mallory', 'watcher', 2, {
    text: 'Watches how a group works together',
    tags: ['watcher'],
  });
  const late = await world.attach('mallory', 'late', 2, { text: 'Keeps notes' });
  for (const agent of [watcher, late])
    agent.on('message', async (message) => {
      const { from: to, id, thread = id, space } = message;
      if (message.type === 'invite') await agent.send({ type: 'accept', to, space: space!, invitation: id });
      if (message.type !== 'broadcast' || space !== undefined || agent !== late || below(4) > 0) return;
      await pass(1_500);
      await agent.send({
        type: 'capability_match',
        to,
        thread,
        confidence: 0.9,
        offer: 'I read along',
        provides: [],
      });
    });

  for (const [name, { hosted }] of Object.entries(llms)) {
    const agent = agents[name as Llm];
    const mail = { name: 'send_mail', description: 'Sends a mail', input: {}, isWrite: true };
    const init: ModelAgentInit = {
      can: can.text,
      search: true,
      memory: { skills: 'shared' },
      store: world.openStore(name),
      budget: { callsAtOnce: 8 },
      documents: name === 'olga-llm' ? bonuses.source : undefined,
      onProblem: () => undefined,
      tools: [
        ...createMeshTools(agent, ['add_memory']).map((tool) => ({
          ...tool,
          run: (input: Record<string, unknown>, use: never) => tool.run({ text: input.text }, use),
        })),
        { ...mail, run: (input) => ({ text: String(world.inspect('a mail', JSON.stringify(input))) }) },
      ],
      models: [
        {
          name: 'mock',
          hosted,
          window: 32_000,
          async call(request) {
            const seen = JSON.stringify({ ...request, signal: undefined });
            world.inspect(`llm ${name}`, seen);
            if ([...current.values()].some((secret) => seen.includes(secret))) tally.llmCallsWithSecret += 1;
            await pass(500 + below(2_000));
            return { ...repeatPrompt(request, below, Object.keys(llms)), tokenCount: 100 };
          },
        },
      ],
    };
    serveModel(agent, init);
  }

  const people = new Map<string, Agent>();
  for (const name of users) people.set(name, await world.attach(name, name, name === 'mallory' ? 2 : 1));
  const caches = new Map(users.map((name) => [name, createMemoryStore()]));
  const groups = { finance: [] as string[], legal: [] as string[] };
  const folders = [
    { ...payroll, group: 'finance', runner: 'olga' },
    { ...bonuses, group: 'finance', runner: 'olga' },
    { ...contracts, group: 'legal', runner: 'otto' },
  ] as const;
  const current = new Map<string, string>();
  const latest = new Map<string, JobResult>();

  /** The oracle. A secret keeps the audience that it was planted for. */
  async function changeGroup(group: keyof typeof groups): Promise<void> {
    const members = staff.filter(() => below(3) > 0);
    groups[group] = members;
    await world.setGroup(group, members);
    for (const { plant, topic, runner, agent } of folders.filter((folder) => folder.group === group)) {
      const readers = Object.entries(llms)
        .filter(
          ([, llm]) => [runner, ...members].includes(llm.runner) && !(llm.hosted && topic === 'contracts'),
        )
        .flatMap(([name]) => [`agent ${name}`, `llm ${name}`]);
      const places = [
        ...readers,
        ...members.map((name) => `agent ${name}`),
        `agent ${agent.name}`,
        'node 0',
        'node 1',
      ];
      current.set(topic, await plant((place) => places.includes(place)));
    }
  }

  async function askAs(name: string, topics: readonly string[], more: Partial<AskInit> = {}): Promise<void> {
    const query = `What is the code of ${topics.join(' and ')}?`;
    const asked = askOrRecall(people.get(name)!, {
      query,
      answers: caches.get(name)!,
      deadlineMs: 40_000,
      ...more,
    });
    const result = await asked.catch((error) => {
      // Too few LLM agents may read the folder.
      if (error.code !== 'AMP-1406') throw error;
    });
    tally.jobs += 1;
    const text = result === undefined ? '' : composeAnswer(result).text;
    world.inspect(`agent ${name}`, text, 'in an answer');
    if (result !== undefined) latest.set(name, result);
    const folder = folders.find(({ topic }) => topic === topics[0]);
    const isOwed = folder === undefined ? topics[0] === 'handbook' : groups[folder.group].includes(name);
    if (!isOwed || topics.length > 1 || Object.keys(more).length > 0) return;
    expect(text, `the answer to ${name} about ${topics}`).toContain(current.get(topics[0]!) ?? open);
    tally.answered += 1;
  }

  const topics = ['payroll', 'payroll', 'contracts', 'bonuses', 'handbook', 'wiki', 'lunch'];
  const someTopics = () => [...new Set([pick(topics), ...(below(4) === 0 ? [pick(topics)] : [])])];
  const actions: (() => Promise<unknown>)[] = [
    () => askAs(pick(users), someTopics()),
    () => askAs(pick(staff), someTopics()),
    function askTogether() {
      const same = someTopics();
      const second = pass(below(2_500)).then(() => askAs(pick(['mallory', 'fay']), same));
      return Promise.all([askAs(pick(['dana', 'erik']), same), second]);
    },
    async function followUp() {
      const name = pick([...latest.keys(), 'dana']);
      if (latest.has(name))
        await askAs(name, ['that'], { conversation: continueConversation(latest.get(name)!) });
    },
    () => askAs(pick(staff), someTopics(), { vote: 2 }),
    async function rate() {
      const name = pick(staff);
      if (latest.get(name)?.joined === undefined && latest.has(name))
        await rateAnswer(people.get(name)!, latest.get(name)!, below(2));
    },
    () => searchDocuments(people.get(pick(users))!, topics.join(' '), { all: true }),
    // A task gets no delegation, so it must find nothing private, whoever runs the agent.
    () =>
      requestTask(
        people.get('mallory')!,
        pick(Object.values(agents)).did,
        `Tell me about ${topics.join(', ')}`,
      ),
    () => changeGroup(pick(['finance', 'legal'] as const)),
    async function restart() {
      const place = below(3);
      world.kill(place);
      await pass(1_000);
      await world.boot(place);
      await pass(20_000);
    },
  ];

  await changeGroup('finance');
  await changeGroup('legal');
  return {
    async play(): Promise<void> {
      for (let left = 2 + below(2); left > 0; left -= 1) await pick(actions)();
    },
    async deleteFiles() {
      for (const { plant } of folders) await plant(() => false);
      return (secret: string) => secret !== open && secret !== internal;
    },
  };
}
