/** Plays one row with the TypeScript client. `player.py` is its twin. */
import {
  AmpError,
  defineAgent,
  defineSkill,
  defineTopic,
  type ProgramContext,
  type Self,
  startAgents,
} from 'ampmesh/client';
import type { Row } from './rows.ts';

export const settings = { row: '' };

const news = defineTopic('news');
const count = defineSkill({ name: 'count', description: 'Counts to three', stream: true });
const seat = defineSkill({ name: 'seat', description: 'Reserves a seat' });
const defineWeigh = (row: Row) =>
  defineSkill({ name: 'weigh', description: 'Weighs a parcel', readOnly: !row.hasSideEffects });
const listNames = (agents: readonly { name: string }[]) => agents.map(({ name }) => name).sort();

function thinkFor<Value>(self: Self, seconds: number, result: Value): Promise<Value> {
  return self.think(async ({ spend }) => {
    await self.sleep(25_000 * seconds);
    spend({ tokens: 7, cost: 0.5 });
    return result;
  });
}

function defineWorker(row: Row, name: string, confidence: number) {
  const sickness = name === 'best' ? row.sickness : undefined;

  async function work(self: Self, seconds: number, result: string): Promise<string> {
    if (sickness === 'fails') throw new Error('broken');
    if (row.isThinking) return thinkFor(self, seconds, result);
    await self.sleep(1000 * (sickness === 'hangs' ? 10_000 : seconds));
    return result;
  }

  return defineAgent({
    name,
    skills: [
      defineWeigh(row).handle((parcel, self) => {
        self.log(`weighs ${parcel.length}`);
        return work(self, 3, name);
      }),
      count.handle(async function* (_, self) {
        for (const number of '123') yield await work(self, 0.7, number);
      }),
      seat.handle(async (_, self, work) => {
        work.partial('One moment');
        return String(await self.askUser('Which seat?'));
      }),
    ],
    topics: [news.handle((text, self) => self.log(`reads ${text}`))],
    onBid: () => (row.promisedSeconds ? { confidence, timeMs: 1000 * row.promisedSeconds } : confidence),
    onBallot: (_, self) => work(self, 2, 'yes'),
    onBroadcast: () => (sickness ? undefined : { offer: 'I can', confidence }),
    ...(row.isThinking && {
      onBid: (_, self) => thinkFor(self, 1, confidence),
      onBroadcast: (_, self) => thinkFor(self, 1, { offer: 'I can', confidence }),
    }),
    onClaim: () => 'support',
    onBelief: {
      weight: ({ belief }, self) =>
        belief?.status === 'hypothesis' || self.log(`believes ${belief?.value ?? 'nothing'}`),
    },
    onFact: ({ text }, self) => self.log(`learns ${text}`),
    onTrace: { 'dock/': ({ amount }, self) => self.log(`senses ${Math.round(amount)}`) },
  });
}

function listUses(row: Row, self: Self): Record<string, () => Promise<unknown>> {
  const weigh = defineWeigh(row);
  const parcel = 'x'.repeat(row.inputChars ?? 1);
  let claim = '';
  let earlierClaim = '';
  let reportCount = 0;

  return {
    think: () => self.think(() => 'thought'),
    sleep: () => self.sleep(5000),
    call: () => self.call(weigh, parcel, row.to ? { to: row.to } : {}),
    callTwice: () =>
      Promise.all([self.call(weigh, parcel), self.call(weigh, parcel)]).then((both) => both.sort()),
    async map() {
      const ends = await self.map(weigh, ['a', 'bb', 'ccc'], { concurrency: 1 });
      return ends.map((end) => (end.status === 'fulfilled' ? end.value : end.reason.code));
    },
    async stream() {
      const items: string[] = [];
      for await (const item of self.stream(count, '', { to: 'best' })) items.push(item);
      return items;
    },
    async askUser() {
      let shown = '';
      const given = await self.call(seat, '', {
        to: 'best',
        user: 'ada',
        onEvent(event) {
          if (event.type === 'TEXT_MESSAGE_CONTENT') shown += event.delta;
        },
        onQuestion: () => self.sleep(3000).then(() => '12A'),
      });
      return `${given}:${shown}`;
    },
    find: async () => listNames(await self.find('weighs a parcel')),
    broadcast: async () => listNames(await self.broadcast('Who weighs a parcel?')),
    publish: () => self.publish(news, 'rain'),
    async formCoalition() {
      const { results } = await self.formCoalition({ goal: 'Ship it', parts: { one: weigh.with(parcel) } });
      return results.one;
    },
    async rate() {
      const team = await self.formCoalition({ goal: 'Ship it', parts: { one: weigh.with(parcel) } });
      await self.rate(team, { one: team.results.one === 'next' });
      return team.results.one;
    },
    async decide() {
      const { outcome, ballots } = await self.decide({
        question: 'Go?',
        options: ['yes', 'no'],
        voters: ['lead', 'best', 'next'],
        rule: row.rule ?? 'majority',
        // The released defaults of the two clients differ.
        ...(!row.isThinking && { timeoutMs: 10_000 }),
      });
      return `${outcome}:${Object.keys(ballots).sort()}`;
    },
    async 'graph.claim'() {
      claim = await self.graph.claim('The parcel is heavy');
    },
    async 'graph.set'() {
      earlierClaim = claim;
      claim = await self.graph.set('parcel', 'weight', ++reportCount);
    },
    async 'graph.get'() {
      const belief = await self.graph.get('parcel', 'weight');
      return belief ? `${belief.value}:${belief.status}:${belief.agents.length}` : 'nothing';
    },
    'graph.relate': async () => (await self.graph.relate('refines', claim, earlierClaim)).split('/')[1],
    'graph.attest': () => self.graph.attest(claim, 'support'),
    'graph.retract': () => self.graph.retract(claim),
    'graph.erase': async () => void (await self.graph.erase(claim)),
    'graph.query': async () => (await self.graph.query()).map(({ status }) => status),
    'traces.deposit': () => self.traces.deposit('dock/1', { amount: 2 }),
    'traces.sense': async () =>
      (await self.traces.sense('dock/')).map(({ location, amount }) => `${location}=${Math.round(amount)}`),
    members: async () => [
      ...Object.keys(self),
      ...Object.keys(self.graph).map((name) => `graph.${name}`),
      ...Object.keys(self.traces).map((name) => `traces.${name}`),
    ],
  };
}

export async function lead(row: Row, self: Self): Promise<void> {
  const uses = listUses(row, self);
  self.log('begins');

  for (const use of row.uses) {
    try {
      self.log(`result ${(await uses[use]!()) ?? 'done'}`);
    } catch (error) {
      if (!(error instanceof AmpError)) throw error;
      self.log(`result ${error.code}`);
    }
  }
}

export default async function main({ index, agentCount, nodes, settings: given, log }: ProgramContext) {
  const row: Row = JSON.parse(String(given.row));
  const agents = [
    defineAgent({ name: 'lead', onBallot: () => 'yes', onStart: (self) => lead(row, self) }),
    defineWorker(row, 'next', 0.6),
    defineWorker(row, 'best', 0.9),
  ];

  await startAgents(
    agents.filter((_, at) => at % agentCount === index),
    {
      nodes,
      beforeStart: () => new Promise((resolve) => setTimeout(resolve, 5000)),
      onLog: (name, text) => log?.(name, text),
      onWarning: (text) => log?.('client', text, true),
      onError: (name, error) => log?.(name, `throws ${error}`),
    },
  );
}
