/** Plays one row with the frames of `amp.v1.thin`. `player.ts` is its twin. */
import { defineAgent, type ProgramContext, startAgents } from 'ampmesh/client';
import { sleep } from '../../../client/connection/index.ts';
import { limits } from '../../../protocol/limits.ts';
import { joinInProgram } from '../../client/thin/in-program.ts';
import {
  type Frame,
  type HandlerContext,
  NodeError,
  type ThinHandlers,
} from '../../client/thin/thin-client.ts';
import { lead as leadInTypeScript } from './player.ts';
import type { Row } from './rows.ts';

export const settings = { row: '' };

type Log = (text: string) => void;

const startMs = 5_000;
const listNames = (agents: readonly { name: string }[]) => agents.map(({ name }) => name).sort();

async function thinkFor<Value>(context: HandlerContext, seconds: number, result: Value): Promise<Value> {
  await context.call('think');
  await sleep(25_000 * seconds, context.signal);
  context.spent = { tokens: 7, cost: 0.5 };
  return result;
}

function defineWorker(row: Row, name: string, confidence: number, log: Log): [Frame, ThinHandlers] {
  const sickness = name === 'best' ? row.sickness : undefined;

  async function work(context: HandlerContext, seconds: number, result: string): Promise<string> {
    if (sickness === 'fails') throw new Error('broken');
    if (row.isThinking) return thinkFor(context, seconds, result);
    await sleep(1000 * (sickness === 'hangs' ? 10_000 : seconds), context.signal);
    return result;
  }

  const join = {
    name,
    skills: [
      { name: 'weigh', description: 'Weighs a parcel', readOnly: !row.hasSideEffects },
      { name: 'count', description: 'Counts to three', stream: true },
      { name: 'seat', description: 'Reserves a seat' },
    ],
    handlers: ['onBid', 'onBallot', 'onBroadcast', 'onClaim', 'onFact'],
    topics: ['news'],
    beliefs: ['weight'],
    traces: ['dock/'],
  };
  const handlers: ThinHandlers = {
    weigh(parcel, context) {
      log(`weighs ${parcel.length}`);
      return work(context, 3, name);
    },
    async count(_, context) {
      for (const number of '123') await context.call('emit', { item: await work(context, 0.7, number) });
    },
    async seat(_, { call }) {
      await call('partial', { text: 'One moment' });
      return call('askUser', { question: 'Which seat?' });
    },
    onTopic: (text) => log(`reads ${text}`),
    onBid: () => (row.promisedSeconds ? { confidence, timeMs: 1000 * row.promisedSeconds } : confidence),
    onBallot: (_, context) => work(context, 2, 'yes'),
    onBroadcast: () => (sickness ? undefined : { offer: 'I can', confidence }),
    ...(row.isThinking && {
      onBid: (_, context) => thinkFor(context, 1, confidence),
      onBroadcast: (_, context) => thinkFor(context, 1, { offer: 'I can', confidence }),
    }),
    onClaim: () => 'support',
    onBelief: ({ belief }) =>
      void (belief?.status === 'hypothesis' || log(`believes ${belief?.value ?? 'nothing'}`)),
    onFact: ({ text }) => log(`learns ${text}`),
    onTrace: ({ amount }) => log(`senses ${Math.round(amount)}`),
  };
  return [join, handlers];
}

function listUses(
  row: Row,
  call: HandlerContext['call'],
  items: string[],
): Record<string, () => Promise<unknown>> {
  const weighing = { skill: 'weigh', input: 'x'.repeat(row.inputChars ?? 1) };
  let claim = '';
  let earlierClaim = '';
  let reportCount = 0;

  return {
    async think() {
      await call('think');
      await call('endThought');
      return 'thought';
    },
    sleep: () => sleep(5000),
    call: () => call('call', { ...weighing, to: row.to }),
    callTwice: () =>
      Promise.all([call('call', weighing), call('call', weighing)]).then((both) => both.sort()),
    async map() {
      const ends = await call('map', { skill: 'weigh', inputs: ['a', 'bb', 'ccc'], concurrency: 1 });
      return ends.map(({ output, error }: Frame) => output ?? error.code);
    },
    stream: () => call('stream', { skill: 'count', input: '', to: 'best' }).then(() => items),
    async askUser() {
      const options = { to: 'best', user: 'ada', onEvent: true, onQuestion: true };
      return `${await call('call', { skill: 'seat', input: '', ...options })}:${items.join('')}`;
    },
    find: async () => listNames(await call('find', { text: 'weighs a parcel' })),
    broadcast: async () => listNames((await call('broadcast', { text: 'Who weighs a parcel?' })).offers),
    publish: () => call('publish', { topic: 'news', message: 'rain' }),
    async formCoalition() {
      const { results } = await call('formCoalition', { goal: 'Ship it', parts: { one: weighing } });
      return results.one;
    },
    async rate() {
      const { results, receipt } = await call('formCoalition', { goal: 'Ship it', parts: { one: weighing } });
      await call('rate', { receipt, verdict: { one: results.one === 'next' } });
      return results.one;
    },
    async decide() {
      const { outcome, ballots } = await call('decide', {
        question: 'Go?',
        options: ['yes', 'no'],
        voters: ['lead', 'best', 'next'],
        rule: row.rule ?? 'majority',
        ...(!row.isThinking && { timeoutMs: 10_000 }),
      });
      return `${outcome}:${Object.keys(ballots).sort()}`;
    },
    async 'graph.claim'() {
      claim = await call('graph.claim', { text: 'The parcel is heavy' });
    },
    async 'graph.set'() {
      earlierClaim = claim;
      claim = await call('graph.set', { subject: 'parcel', predicate: 'weight', value: ++reportCount });
    },
    async 'graph.get'() {
      const belief = await call('graph.get', { subject: 'parcel', predicate: 'weight' });
      return belief ? `${belief.value}:${belief.status}:${belief.agents.length}` : 'nothing';
    },
    'graph.relate': async () =>
      (await call('graph.relate', { kind: 'refines', from: claim, to: earlierClaim })).split('/')[1],
    'graph.attest': () => call('graph.attest', { id: claim, stance: 'support' }),
    'graph.retract': () => call('graph.retract', { id: claim }),
    'graph.erase': async () => void (await call('graph.erase', { id: claim })),
    'graph.query': async () => (await call('graph.query')).claims.map(({ status }: Frame) => status),
    'traces.deposit': () => call('traces.deposit', { location: 'dock/1', amount: 2 }),
    'traces.sense': async () =>
      (await call('traces.sense', { prefix: 'dock/' })).map(
        ({ location, amount }: Frame) => `${location}=${Math.round(amount)}`,
      ),
  };
}

function defineLead(row: Row, log: Log): [Frame, ThinHandlers] {
  const items: string[] = [];

  async function onStart(_: unknown, { call }: HandlerContext): Promise<void> {
    const uses = listUses(row, call, items);
    await sleep(startMs);
    log('begins');

    for (const use of row.uses) {
      try {
        log(`result ${(await uses[use]!()) ?? 'done'}`);
      } catch (error) {
        log(`result ${error instanceof NodeError ? error.code : error}`);
      }
    }
  }

  const handlers = {
    onStart,
    onBallot: () => 'yes',
    onItem: (item: string) => void items.push(item),
    onEvent: ({ delta = '' }: Frame) => void items.push(delta),
    onQuestion: () => sleep(3000).then(() => '12A'),
  };
  return [{ name: 'lead', handlers: ['onStart', 'onBallot'] }, handlers];
}

export default async function main({ index, agentCount, nodes, settings: given, log }: ProgramContext) {
  const row: Row = JSON.parse(String(given.row));
  const logAs = (name: string) => (text: string) => log?.(name, text);
  const agents = [
    defineLead(row, logAs('lead')),
    defineWorker(row, 'next', 0.6, logAs('next')),
    defineWorker(row, 'best', 0.9, logAs('best')),
  ];
  // A thin agent receives such an input, but cannot send it.
  const needsLibrary = (row.inputChars ?? 0) > limits.messageBytesMax;

  for (const [at, [join, handlers]] of agents.entries()) {
    if (at % agentCount === index && !(at === 0 && needsLibrary)) joinInProgram(nodes[0]!, join, handlers);
  }

  if (index === 0 && needsLibrary) {
    const lead = defineAgent({ name: 'lead', onStart: (self) => leadInTypeScript(row, self) });
    await startAgents([lead], {
      nodes,
      beforeStart: () => sleep(startMs),
      onLog: (name, text) => log?.(name, text),
    });
  }
}
