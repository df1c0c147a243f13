/** The operations through the TypeScript client, and through HTTP to the same workers. */
import { equal } from 'node:assert/strict';
import { Agent, request } from 'node:http';
import { text } from 'node:stream/consumers';
import {
  type AgentDefinition,
  createAgentKey,
  defineAgent,
  defineSkill,
  defineTopic,
  type NodeAddress,
  startAgents,
} from '../../../client.ts';
import { busyLaneCount, listWords, makeText, nameIn, type Operations, type PartyInit } from './orders.ts';

const named = nameIn('typescript');
const describe = (name: string) => ({ name: named(name), description: `Does ${name} in TypeScript` });
const size = defineSkill({ ...describe('size'), readOnly: true });
const part = defineSkill({ ...describe('part'), readOnly: true });
const words = defineSkill({ ...describe('words'), readOnly: true, stream: true });
const tally = defineSkill({ ...describe('tally'), state: { name: named('tally'), initial: { sum: 0 } } });
const news = defineTopic(named('news'));
const measure = (input: string) => `${input.length}`;

async function start(node: NodeAddress, definition: AgentDefinition) {
  const connect = async () => ({ nodes: [node], key: await createAgentKey() });
  const [self] = await startAgents([defineAgent(definition)], { connect, stateKey: await createAgentKey() });
  return self!;
}

export async function joinWithTypeScript({
  isWorker,
  nodes: [own, ...others],
}: PartyInit): Promise<Operations> {
  if (isWorker) return startWorkers(others);

  const self = await start(own!, { name: named('requester') });
  const queue = self.agent.queue(named('tasks'));
  const voters = others.map((_, at) => named(at));
  return {
    call: async (bytes) => equal(await self.call(size, makeText(bytes)), `${bytes}`),
    stream: async (count) => equal((await Array.fromAsync(self.stream(words, `${count}`))).length, count),
    keyed: async (bytes, lane) =>
      equal(await self.call(tally, makeText(bytes), { key: `k${lane}` }), `${bytes}`),
    async coalition(count) {
      const parts = Object.fromEntries(listWords(count).map((_, at) => [`p${at}`, part.with(makeText())]));
      equal((await self.formCoalition({ goal: 'Check the pumps', parts })).results.p0, '60');
    },
    vote: async (bytes) =>
      equal(
        (await self.decide({ question: makeText(bytes), options: ['yes', 'no'], voters })).outcome,
        'yes',
      ),
    publish: (bytes) => self.publish(news, makeText(bytes)),
    claim: (bytes) => self.graph.claim(makeText(bytes)),
    set: (bytes, lane) => self.graph.set(named(`pump ${lane}`), 'state', makeText(bytes)),
    queue: async (bytes) => equal(await queue.result(await queue.add(makeText(bytes))), `${bytes}`),
  };
}

async function startWorkers(nodes: readonly NodeAddress[]): Promise<Operations> {
  const ofFirst = [
    size.handle(measure),
    words.handle(function* (count) {
      yield* listWords(Number(count));
    }),
    tally.handle((input, _self, { state }) => {
      state.sum += input.length;
      return measure(input);
    }),
  ];

  for (const [at, node] of nodes.entries()) {
    const { agent } = await start(node, {
      name: named(at),
      concurrency: busyLaneCount,
      skills: [part.handle(measure), ...(at === 0 ? ofFirst : [])],
      topics: [news.handle(measure)],
      onBid: () => 0.9 - at / 5,
      onBallot: () => 'yes',
    });
    if (at > 0) continue;
    agent.queue<string>(named('tasks')).serve(({ value }) => measure(value), { concurrency: busyLaneCount });
  }
  return {};
}

/** `fetch` would cost more than the node does. */
export async function joinWithHttp({ nodes: [node] }: PartyInit): Promise<Operations> {
  const agent = new Agent({ keepAlive: true });

  function post(path: string, body: string, accept = '*/*'): Promise<string> {
    const url = new URL(`/skills/${named(path)}`, node!.url.replace(/^ws/, 'http'));
    const headers = { accept, authorization: `Bearer ${node!.token}` };
    return new Promise((resolve, reject) =>
      request(url, { method: 'POST', agent, headers }, (reply) => resolve(text(reply)))
        .on('error', reject)
        .end(body),
    );
  }

  const call = (path: string) => async (bytes: number) =>
    equal(JSON.parse(await post(path, makeText(bytes))).output, `${bytes}`);
  return {
    call: call('size'),
    keyed: call('tally?key=web'),
    stream: async (count) =>
      equal((await post('words', `${count}`, 'text/event-stream')).match(/ word\d/g)?.length, count),
  };
}
