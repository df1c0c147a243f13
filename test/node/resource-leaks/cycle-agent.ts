/** A long-lived agent: the worker, or a caller that repeats the life cycles that it reads. `cycle_agent.py` is its twin. */
import { randomUUID } from 'node:crypto';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { type AgentDefinition, defineAgent, defineSkill, startAgents } from '../../../index.ts';
import { repeat } from './repeat.ts';

const { name, url, token } = JSON.parse(process.env.AGENT!);
const skillOf = (skill: string) => defineSkill({ name: skill, description: `The skill ${skill}` });
const echo = skillOf('echo');
const fail = skillOf('fail');
const hang = skillOf('hang');
const talk = defineSkill({ name: 'talk', description: 'The skill talk', stream: true });
const chat = defineSkill({
  name: 'chat',
  description: 'The skill chat',
  state: { name: 'conversation', initial: { turns: 0 } },
  replay: 'strict',
});

const many = { concurrency: 200 };
const untilCancelled = (signal: AbortSignal) => sleep(600_000, '', { signal });
/** A limit that is not reached. */
const inTime = () => ({ signal: AbortSignal.timeout(60_000) });
const worker = defineAgent({
  name: 'worker',
  onBallot: ({ question }) => (question.startsWith('Slow') ? sleep(1_500, 'yes') : 'yes'),
  skills: [
    echo.handle((text) => text, many),
    fail.handle(() => Promise.reject(new Error('It broke.')), many),
    hang.handle((_text, _self, work) => untilCancelled(work.signal), many),
    talk.handle(async function* (text, _self, work) {
      yield* ['a', 'b', 'c'];
      if (text === 'fail') throw new Error('It broke.');
      await untilCancelled(work.signal);
    }, many),
    chat.handle((_text, _self, work) => String(++work.state.turns), many),
  ],
});

const start = async (definition: AgentDefinition) =>
  (await startAgents([definition], { nodes: [{ url, token }] }))[0]!;
const self = await start(name === 'worker' ? worker : defineAgent({ name, onBallot: () => 'yes' }));
const fresh = () => randomUUID().slice(0, 8);
const form = (skill: typeof echo, more = {}) =>
  self.formCoalition({ goal: `Goal ${fresh()}`, parts: { a: echo.with('x'), b: skill.with('x') }, ...more });

async function vote(word: string, more = {}): Promise<void> {
  const terms = { options: ['yes', 'no'], voters: [name, 'worker'], rule: 'unanimity' } as const;
  await self.decide({ question: `${word} ${fresh()}?`, ...terms, ...more });
}

/** The state of a key never expires. A key that the first round did not use would later look like a leak. */
const keyCount = 3;
let keyedCount = 0;

const cycles: Record<string, () => Promise<unknown>> = {
  call: async () => void (await self.call(echo, 'x')),
  'call-large': async () => void (await self.call(echo, randomUUID().repeat(8_000))),
  'call-in-time': async () => void (await self.call(echo, 'x', inTime())),
  async 'stream-in-time'() {
    for await (const _ of self.stream(talk, 'x', inTime())) break;
  },
  'coalition-in-time': () => form(echo, inTime()),
  'call-fails': () => self.call(fail, 'x'),
  'call-late': () => self.call(hang, 'x', { timeoutMs: 150 }),
  'call-cancelled': () => self.call(hang, 'x', { signal: AbortSignal.timeout(100) }),
  'call-nobody': () => self.call(skillOf('nobody'), 'x', { timeoutMs: 100 }),
  async 'stream-left'() {
    for await (const _ of self.stream(talk, 'x')) break;
  },
  'stream-fails': () => Array.fromAsync(self.stream(talk, 'fail')),
  coalition: () => form(echo),
  'coalition-fails': () => form(fail),
  'coalition-late': () => form(hang, { timeoutMs: 1_000 }),
  'coalition-cancelled': () => form(hang, { signal: AbortSignal.timeout(700) }),
  vote: () => vote('Go'),
  'vote-late': () => vote('Slow', { timeoutMs: 1_000 }),
  keyed: async () => void (await self.call(chat, 'x', { key: `key${keyedCount++ % keyCount}` })),
  set: async () => void (await self.graph.set('pump', 'state', fresh())),
  async visit() {
    const guest = await start(defineAgent({ name: `job-${fresh()}` }));
    await guest.call(echo, 'x').finally(() => guest.stop());
  },
  async 'visit-serving'() {
    const skills = [skillOf('serve').handle((text) => text)];
    await (await start(defineAgent({ name: `pod-${fresh()}`, skills }))).stop();
  },
};

console.log('{}');
for await (const line of createInterface({ input: process.stdin })) {
  const { cycle, count, atOnce } = JSON.parse(line);
  console.log(JSON.stringify(await repeat(count, atOnce, cycles[cycle]!)));
}
process.exit();
