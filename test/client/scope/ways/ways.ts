/** Every documented way to give one text to one worker. */
import {
  ask,
  callForProposals,
  divideWork,
  fanOut,
  formCoalition,
  getDone,
  requestTask,
  runFlow,
  type Self,
  type Skill,
} from '../../../../client.ts';
import type { Did } from '../../../../protocol/brand.ts';

export interface Worker {
  readonly did: Did;
  readonly name: string;
  readonly skill: Skill<undefined, undefined>;
}

export type Way = (self: Self, worker: Worker, text: string) => Promise<unknown>;

const contract = { bidMs: 10_000, leaseMs: 30_000, endMs: 60_000 };

export const ways: Readonly<Record<string, Way>> = {
  'a call': (self, { skill }, text) => self.call(skill, text),
  'a call by mail': (self, { skill }, text) => self.call(skill, text, { durable: true }),
  'a call by description': (self, { skill }, text) => self.call(skill.description, text),
  'a part': (self, { skill }, text) => self.formCoalition({ goal: text, parts: { poem: skill.with(text) } }),
  requestTask: ({ agent }, { did }, text) => requestTask(agent, did, text),
  getDone: ({ agent }, { skill }, text) =>
    getDone(agent, { capability: skill.description }, text, { tries: 1 }),
  fanOut: async ({ agent }, { did }, text) => (await fanOut(agent, text, [did])).done,
  divideWork: ({ agent }, { skill }, task) =>
    divideWork(agent, { id: 'poem', by: { capability: skill.description }, task }),
  callForProposals: ({ agent }, { did, skill }, content) =>
    callForProposals(agent, { to: [did], content, skills: [skill.description], ...contract }),
  async 'the lower formCoalition'({ agent }, { skill }, goal) {
    const team = await formCoalition(agent, { goal, skills: [skill.description], bidMs: contract.bidMs });
    return team.ended;
  },
  "a workflow's ask step": ({ agent }, { name }, text) =>
    runFlow(agent, { steps: { poem: { ask: text, who: name, tries: 1 } } }),
  "a workflow's call step": ({ agent }, { skill }, input) =>
    runFlow(agent, { steps: { poem: { call: skill.name, input } } }),
  ask: ({ agent }, _, query) => ask(agent, { query }),
};
