/** Generates agents that answer each other forever. `python/tests/test_chains.py` plays the same kinds of events. */
import { type AgentDefinition, AmpError, defineAgent, defineSkill, defineTopic, type Self } from 'ampmesh';

export const eventKinds = ['topic', 'claim', 'belief', 'trace', 'submit', 'task'] as const;
export type EventKind = (typeof eventKinds)[number];

export interface Member {
  readonly name: string;
  /** The kind of event that wakes it. */
  readonly kind: EventKind;
  /** It asks a skill of another agent, which calls the LLM. */
  readonly delegates?: boolean;
}

const rewrite = defineSkill({ name: 'rewrite', description: 'Rewrites a draft' });
export const begin = defineSkill({ name: 'begin', description: 'Wakes the first member' });
const inboxOf = (name: string) => defineSkill({ name, description: `Works for ${name}`, state: { name } });
let eventCount = 0;

export function wake(self: Self, { name, kind }: Member): Promise<unknown> {
  const text = `${name} ${++eventCount}`;
  switch (kind) {
    case 'topic':
      return self.publish(defineTopic(name), text);
    case 'claim':
      return self.graph.claim(text);
    case 'belief':
      return self.graph.set('report', name, text);
    case 'trace':
      return self.traces.deposit(`${name}/draft`);
    case 'submit':
      return self.submit(inboxOf(name), text, { key: 'report' });
    case 'task':
      return self.agent.queue(name).add(text);
  }
}

export function defineMember(
  { name, kind }: Member,
  act: (self: Self) => Promise<unknown>,
  budget?: AgentDefinition['budget'],
): AgentDefinition {
  // In a test mesh, a reaction that meets a spent budget would fail the test.
  const react = (_: unknown, self: Self) =>
    act(self).then(
      () => undefined,
      (error: unknown) => {
        if (!(error instanceof AmpError && /budget/.test(error.message))) throw error;
        return undefined;
      },
    );
  const handlers: Record<EventKind, Partial<AgentDefinition>> = {
    topic: { topics: [defineTopic(name).handle(react)] },
    claim: { onClaim: ({ text }, self) => (text.startsWith(`${name} `) ? react(text, self) : undefined) },
    belief: { onBelief: { [name]: react } },
    trace: { onTrace: { [`${name}/`]: react } },
    submit: { skills: [inboxOf(name).handle((text, self) => react(text, self).then(() => 'done'))] },
    task: { onStart: (self) => void self.agent.queue(name).serve((task) => react(task, self)) },
  };
  return defineAgent({ name, ...handlers[kind], ...(budget && { budget }) });
}

/** Each member calls the LLM, and then wakes the next. A call of `begin` wakes the first. */
export function defineCircle(
  members: readonly Member[],
  budget?: AgentDefinition['budget'],
): AgentDefinition[] {
  const skills = [
    rewrite.handle((text, self) => self.llm(text)),
    begin.handle((_, self) => wake(self, members[0]!).then(() => 'begun')),
  ];
  const circle = members.map((member, at) => {
    async function act(self: Self): Promise<void> {
      await (member.delegates ? self.call(rewrite, member.name) : self.llm(member.name));
      await wake(self, members[(at + 1) % members.length]!);
    }
    return defineMember(member, act, budget);
  });
  return [...circle, defineAgent({ name: 'editor', skills, ...(budget && { budget }) })];
}
