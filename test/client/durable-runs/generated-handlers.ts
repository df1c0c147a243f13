/** Generates handlers from all recorded methods of `self`, with sequences, parallel branches and races. */
import { defineAgent, defineSkill, defineTopic, type Self } from '../../../client.ts';
import { createRandom } from '../../../sim/clock/random.ts';

/** Notes what the world outside the handler sees. `id` is the idempotency key, if the effect has one. */
export type NoteEffect = (label: string, id?: string) => string;
type Action = (self: Self, label: string, effect: NoteEffect) => Promise<unknown>;

export type Program = { readonly label: string } & (
  | { readonly action: string }
  | { readonly join: 'sequence' | 'parallel'; readonly parts: readonly Program[] }
);

const check = defineSkill({ name: 'check', description: 'Checks a parcel' });
const spell = defineSkill({ name: 'spell', description: 'Spells a word', stream: true });
const count = defineSkill({
  name: 'count',
  description: 'Counts visits',
  state: { name: 'visits', initial: { n: 0 } },
});
const news = defineTopic('news');

const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
/** A duration that differs in each attempt. */
const jitter = () => pause(Math.random() * 1_500);
const act: Action = (self, label, effect) =>
  self.step(label, ({ id }) => Promise.resolve(effect(label, id)).finally(jitter));

export const defineHelper = (effect: NoteEffect) =>
  defineAgent({
    name: 'helper',
    skills: [
      check.handle((label, _self, { id }) => effect(label, label.endsWith('formCoalition') ? undefined : id)),
      spell.handle((label, _self, { id }) => [effect(label, id), 'end']),
      count.handle((label, _self, { id, state }) => effect(`${label} ${++state.n}`, id)),
    ],
    topics: [news.handle((label) => effect(label))],
    onBallot: ({ question }) => effect(question) && 'yes',
    onBroadcast: ({ text }) => ({ offer: effect(text), confidence: 1 }),
  });

export const actions: Readonly<Record<string, Action>> = {
  step: act,
  call: (self, label) => self.call(check, label),
  map: (self, label) => self.map(check, [label]),
  keyed: (self, label) => self.call(count, label, { key: label }),
  submit: async (self, label) => typeof (await self.submit(count, label, { key: label })),
  stream: (self, label) => Array.fromAsync(self.stream(spell, label)),
  tool: (self, text) => self.tool(check).execute({ text }),
  llm: (self, label) => self.llm(label),
  fetch: async (self, body) => (await self.fetch('http://shop.invalid/', { method: 'POST', body })).text(),
  sources: (self, text) => self.sources.grep({ text }),
  approval: (self, label) => self.approval(label),
  askUser: (self, label) => self.askUser(label),
  sleep: (self) => self.sleep(1_200),
  find: async (self) => (await self.find(check.description))[0].name,
  broadcast: async (self, label) => (await self.broadcast(label)).map(({ offer }) => offer),
  publish: (self, label) => self.publish(news, label),
  // The bill of a coalition that has resumed names its requester as unknown.
  async formCoalition(self, goal) {
    const { results, workers } = await self.formCoalition({ goal, parts: { one: check.with(goal) } });
    return { results, workers };
  },
  async rate(self, name) {
    const goal = `${name} formCoalition`;
    return self.rate(await self.formCoalition({ goal, parts: { one: check.with(goal) } }), true);
  },
  decide: async (self, question) =>
    (await self.decide({ question, options: ['yes', 'no'], voters: ['helper'] })).ballots,

  async modelClient(self, content) {
    const { baseURL, fetch } = self.modelClient();
    const body = JSON.stringify({ model: 'scripted', messages: [{ role: 'user', content }] });
    const response = await fetch(`${baseURL}/chat/completions`, { method: 'POST', body });
    return JSON.parse(await response.text()).choices[0].message.content;
  },

  streamStep(self, label, effect) {
    const items = self.streamStep(label, async function* ({ id }) {
      yield effect(label, id);
      await jitter();
      yield 'end';
    });
    return Array.fromAsync(items, (item, at) => act(self, `${label} item ${at}`, effect).then(() => item));
  },

  async traces(self, label) {
    await self.traces.deposit(label, { halfLifeMs: 86_400_000 });
    return (await self.traces.sense(label)).map(({ authors }) => authors.length);
  },

  async graph(self, subject) {
    const { graph } = self;
    await graph.attest((await graph.query({ subject: 'weather' }))[0]!.id, 'support');
    const id = await graph.claim('It is late', { subject, predicate: 'delay', value: 1 });
    const before = await graph.query({ subject });
    await graph.relate('refines', await graph.set(`${subject} now`, 'delay', 2), id);
    const belief = await graph.get(`${subject} now`, 'delay');
    await self.approval(subject);
    await graph.retract(id);
    const after = await graph.query({ subject });
    await graph.erase(id);
    return [before.length, after.length, belief?.value];
  },

  failure: (self, label, effect) =>
    self
      .step(label, ({ id }) => Promise.reject(Object.assign(new Error(), { code: effect(label, id) })))
      .catch(({ code }) => code),

  nested: (self, label, effect) =>
    self.step('outer', () => Promise.all([act(self, label, effect), self.approval(label)]), { input: label }),

  /** Either may win. A second winner would be a second effect with another id. */
  async race(self, label, effect) {
    const input = await Promise.race([
      self.step('rival', () => jitter().then(() => 'step'), { input: label }),
      self.sleep(750),
    ]);
    await self.step(label, ({ id }) => effect(label, id), { input });
  },
};

/** Each program has every action once. */
export function generateProgram(seed: number): Program {
  const random = createRandom(seed);
  const pick = (length: number) => Math.floor(random() * length);
  const programs: Program[] = [...Object.keys(actions), 'race', 'approval'].map((action, at) => ({
    action,
    label: `#${at} ${action}`,
  }));

  while (programs.length > 1) {
    const parts = Array.from(
      { length: Math.min(programs.length, 2 + pick(2)) },
      () => programs.splice(pick(programs.length), 1)[0]!,
    );
    programs.push({
      join: pick(5) < 2 ? 'parallel' : 'sequence',
      parts,
      label: `#join${programs.length} end`,
    });
  }
  return programs[0]!;
}

export interface Observer {
  readonly effect: NoteEffect;
  /** Gets each action of each attempt. */
  track(self: Self, label: string, running: Promise<unknown>): Promise<unknown>;
}

export async function runProgram(self: Self, program: Program, observer: Observer): Promise<unknown> {
  const { label } = program;
  const { effect, track } = observer;
  if ('action' in program) return track(self, label, actions[program.action]!(self, label, effect));
  if (program.join === 'sequence') {
    return Array.fromAsync(program.parts, (part) => runProgram(self, part, observer));
  }

  const ended: string[] = [];
  const results = await Promise.all(
    program.parts.map((part) => runProgram(self, part, observer).finally(() => ended.push(part.label))),
  );
  await track(
    self,
    label,
    self.step(label, ({ id }) => effect(label, id), { input: ended }),
  );
  return results;
}
