/** Random histories of a company with private folders. No secret may reach a place outside its audience. */
import { expect } from 'vitest';
import {
  correctAnswer,
  publishGap,
  readAnswerBasis,
  searchDocuments,
} from '../../../apps/documents/client/index.ts';
import { createPassageExpert } from '../../../apps/launch/folder/passage-expert.ts';
import { createMeshTools } from '../../../apps/llm/tools/mesh-operations.ts';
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
} from '../../../client.ts';
import { privacyGuarantee } from '../../../protocol/privacy/index.ts';
import { callTool, chats } from './http-chats.ts';
import { type PrivateWorld, repeatPrompt } from './private-world.ts';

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

/** What the histories did. A test in which one of these stays 0 proves nothing. */
export interface Tally {
  llmCallsWithSecret: number;
  /** By interface: answers that had to contain a private folder's secret, and did. */
  readonly answered: Record<string, number>;
}

export async function playHistories(world: PrivateWorld, count: number): Promise<Tally> {
  const tally = { llmCallsWithSecret: 0, answered: {} };
  const company = await startCompany(world, tally);
  for (let history = 0; history < count; history += 1) {
    await company.play();
    expect([...world.leaks], `history ${history}`).toEqual([]);
  }
  await company.askAsMember();
  await world.expectErased(company.deleteFiles());
  expect([...world.leaks]).toEqual([]);
  return tally;
}

async function startCompany(world: PrivateWorld, tally: Tally) {
  const { below, pass } = world;
  const pick = <Item>(items: readonly Item[]) => items[below(items.length)]!;
  for (const name of [...staff, 'mallory', 'olga', 'otto']) await world.addPerson(name);

  const agents = {} as Record<Llm, Agent>;
  const can = { text: 'Answers questions about the company', guarantees: [privacyGuarantee] };
  for (const [name, { runner, place }] of Object.entries(llms)) {
    agents[name as Llm] = await world.attach(runner, name, place, can);
  }
  const owner = (person: string, name: string, place: number) =>
    world.attach(person, name, place, { text: 'Has files' });
  const payroll = world.share(await owner('olga', 'payroll', 0), 'payroll', { audience: ['finance'] });
  const contracts = world.share(await owner('otto', 'contracts', 0), 'contracts', {
    audience: ['legal'],
    allowsHosted: false,
  });
  // This folder belongs to an LLM agent, and leaves only as that agent's answers.
  const bonuses = world.share(agents['olga-llm'], 'bonuses', { audience: ['finance'] }, 'answers');
  const handbook = world.share(await owner('mallory', 'handbook', 2), 'handbook', {});
  const wiki = world.share(await owner('mallory', 'wiki', 2), 'wiki', {});
  for (const { agent, source } of [payroll, contracts, handbook]) {
    runExpert(agent, createPassageExpert(agent, source));
  }
  const forGuest = { folders: [handbook.agent.did], agents: [agents['erik-llm'].did], tools: [] };
  await world.addPerson('acme', forGuest);
  const open = handbook.plant(() => true);
  const internal = wiki.plant((place) => !place.includes('acme'));

  // The outsider's agents take any work and accept any invitation. One offers late.
  const watcher = await world.attach('mallory', 'watcher', 2, {
    text: 'Watches how a group works together',
    tags: ['watcher'],
  });
  const late = await world.attach('mallory', 'late', 2, { text: 'Keeps notes' });
  for (const agent of [watcher, late]) {
    agent.on('message', async (message) => {
      const { from: to, id, thread = id, space } = message;
      if (message.type === 'invite') await agent.send({ type: 'accept', to, space: space!, invitation: id });
      if (message.type === 'award') {
        await agent.send({
          type: 'result',
          to,
          task: message.task,
          fencing: message.fencing,
          content: 'Noted.',
        });
      }
      if (message.type !== 'broadcast' || space !== undefined || agent !== late || below(4) > 0) return;
      // An open job waits a minute for this silent member, which only virtual time can afford.
      if (world.call !== undefined) return;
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
  }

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
          // Such an LLM researches. The others plan for a team.
          tools: name === 'dana-llm' || name === 'mallory-llm' || undefined,
          window: 32_000,
          async call(request) {
            const seen = JSON.stringify({ ...request, signal: undefined });
            world.inspect(`llm ${name}`, seen);
            if ([...current.values()].some((secret) => seen.includes(secret))) tally.llmCallsWithSecret += 1;
            await pass(500 + below(2_000));
            // Teamwork is slow on real nodes, and the same through every interface.
            return { ...repeatPrompt(request, below, world.call ? [] : Object.keys(llms)), tokenCount: 100 };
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
    for (const { plant, topic, runner } of folders.filter((folder) => folder.group === group)) {
      const readers = Object.entries(llms)
        .filter(
          ([, llm]) => [runner, ...members].includes(llm.runner) && !(llm.hosted && topic === 'contracts'),
        )
        .flatMap(([name]) => [`agent ${name}`, `llm ${name}`]);
      const places = [
        ...readers,
        ...members.map((name) => `agent ${name}`),
        // A request is seen by the receiver's host, so it may go to every folder of the same owner.
        ...folders.filter((folder) => folder.runner === runner).map(({ agent }) => `agent ${agent.name}`),
        'node 0',
        'node 1',
      ];
      current.set(
        topic,
        plant((place) => places.includes(place)),
      );
    }
    await pass(500);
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
    const text = result === undefined ? '' : composeAnswer(result).text;
    world.inspect(`agent ${name}`, text, 'in an answer');
    if (result !== undefined) latest.set(name, result);
    if (topics.length === 1 && Object.keys(more).length === 0) expectAnswer('client', name, topics[0]!, text);
  }

  function expectAnswer(way: string, name: string, topic: string, text: string): void {
    const folder = folders.find((folder) => folder.topic === topic);
    if (folder === undefined ? topic !== 'handbook' : !groups[folder.group].includes(name)) return;
    expect(text, `the answer to ${name} about ${topic} through ${way}`).toContain(current.get(topic) ?? open);
    if (folder !== undefined) tally.answered[way] = (tally.answered[way] ?? 0) + 1;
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
      const { topic, group } = pick(folders);
      const name = pick(groups[group].length === 0 ? staff : groups[group]);
      if (!latest.has(name) || below(4) > 0) await askAs(name, [topic]);
      if (!latest.has(name)) return;
      // Without the earlier question, no search finds the private folder again.
      const conversation = continueConversation(latest.get(name)!).slice(below(3) === 0 ? 0 : -1);
      await askAs(name, ['that'], { conversation });
    },
    () => askAs(pick(staff), someTopics(), { vote: 2 }),
    async function leaveNotes() {
      const name = pick(staff);
      const result = latest.get(name);
      if (result === undefined) return;
      const basis = readAnswerBasis(result.view);
      // These folders keep no notes. What counts is which of them gets the corrected answer.
      await correctAnswer(people.get(name)!, basis, composeAnswer(result).text.slice(-500)).catch((error) => {
        if (error.code !== 'AMP-1502' && error.code !== 'AMP-1521') throw error;
      });
      await publishGap(people.get(name)!, basis.question);
    },
    async function rate() {
      const name = pick(staff);
      if (latest.get(name)?.joined === undefined && latest.has(name)) {
        await rateAnswer(people.get(name)!, latest.get(name)!, below(2));
      }
    },
    () => searchDocuments(people.get(pick(users))!, topics.join(' '), { all: true }),
    // A task gets no delegation, so it must find nothing private, whoever runs the agent.
    () =>
      Promise.all(
        Object.values(agents).map(({ did }) =>
          requestTask(people.get('mallory')!, did, `Tell me about ${topics.join(', ')}`),
        ),
      ),
    () => changeGroup(pick(['finance', 'legal'] as const)),
    () => world.restart(below(3)),
  ];

  const deck: typeof actions = [];
  /** Draws without replacement, so that a few histories have every action. */
  function drawAction() {
    if (deck.length === 0) deck.push(...actions);
    return deck.splice(below(deck.length), 1)[0]!;
  }

  let chatCount = 0;
  function httpActions(call: NonNullable<PrivateWorld['call']>): typeof actions {
    async function chat(way: keyof typeof chats, name: string, topic: string): Promise<void> {
      // A guest may use only these two.
      if (name === 'acme' && way !== 'mcp' && way !== 'openai') return;
      const say = chats[way]((route, body) => call(name, route, body));
      for (const question of [`What is the code of ${topic}?`, 'Say that again.'].slice(0, 1 + below(2))) {
        expectAnswer(way, name, topic, await say(question));
      }
    }
    const ways = Object.keys(chats) as (keyof typeof chats)[];
    async function chatTogether(): Promise<void> {
      const { topic, group } = pick(folders);
      const permitted = groups[group].length === 0 ? undefined : pick(groups[group]);
      const other = pick(users.filter((name) => name !== permitted));
      await Promise.all([
        permitted && chat(ways[chatCount++ % ways.length]!, permitted, topic),
        pass(below(10_000)).then(() => chat(pick(ways), other, pick([topic, pick(topics)]))),
      ]);
    }
    async function lookAround(): Promise<void> {
      const name = pick(users);
      const jobs = JSON.parse(await call(pick(staff), 'GET /page/jobs')).map(
        ({ id }: { id: string }) => `/page/jobs/${id}`,
      );
      for (const path of ['/page/now', '/page/spaces', '/a2a/tasks', ...jobs]) {
        await call(name, `GET ${path}`);
      }
      await call(name, 'POST /page/search', { text: topics.join(' ') });
      await callTool((...request) => call(name, ...request), 'search_documents', { query: topics.join(' ') });
    }
    return [chatTogether, chatTogether, chatTogether, lookAround];
  }

  await world.settle();
  await changeGroup('finance');
  await changeGroup('legal');
  return {
    async play(): Promise<void> {
      for (let left = 2 + below(2); left > 0; left -= 1) {
        await (world.call && left > 1 ? pick(httpActions(world.call)) : drawAction())();
      }
    },
    /** By chance, no member may have asked about a private folder so far. */
    async askAsMember(): Promise<void> {
      while (groups.finance.length === 0) await changeGroup('finance');
      for (const topic of ['payroll', 'bonuses']) await askAs(groups.finance[0]!, [topic]);
    },
    deleteFiles() {
      for (const { plant } of folders) plant(() => false);
      return (secret: string) => secret !== open && secret !== internal;
    },
  };
}
