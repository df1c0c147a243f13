/** The examples of `docs/reference/client.md`: each is printed there as it stands here. */
import {
  type Agent,
  ask,
  callForProposals,
  composeAnswer,
  connectSpace,
  decide,
  divideWork,
  fanOut,
  formCoalition,
  getDone,
  openMemory,
  openTopic,
  requestTask,
  serveTasks,
  serveWork,
} from 'ampmesh/client';

type Did = Agent['did'];

export async function askAll(agent: Agent): Promise<void> {
  const result = await ask(agent, { query: 'What must a shop for tea be able to do?' });
  console.log(composeAnswer(result).text);
}

export async function awardOne(agent: Agent, translator: Did): Promise<void> {
  const { content } = await requestTask(agent, translator, 'Guten Morgen', { deadlineMs: 30_000 });
  console.log(content);
}

export async function awardSeveral(agent: Agent): Promise<void> {
  const asked = await fanOut(agent, 'Guten Morgen', { capability: 'translates German', count: 3 });
  for (const { from, content } of (await asked.done).results) console.log(from, content);
}

export async function callForBids(agent: Agent, translators: readonly Did[]): Promise<void> {
  const end = await callForProposals(agent, {
    to: translators,
    content: 'Guten Morgen',
    skills: ['translate German'],
    criteria: { rule: 'cost' },
    bidMs: 2_000, // time for bids
    leaseMs: 5_000, // a winner silent for longer loses the award
    endMs: 60_000,
  });
  if (end.kind === 'result') console.log(end.winner, end.result.content);
}

export async function formTeam(agent: Agent): Promise<void> {
  const team = await formCoalition(agent, {
    goal: 'A page about tea, in English and French',
    skills: ['write about food', 'translate into French'],
    budget: { tokens: 50_000 },
  });
  console.log(await team.ended);
}

export async function meetAndDecide(agent: Agent, others: readonly Did[]): Promise<void> {
  const { space } = await connectSpace(agent, others, { goal: 'Release 2.0' });
  await space.post({ type: 'proposal', content: 'Release on Friday' });
  const { outcome } = await decide(agent, space.id, {
    question: 'Release on Friday?',
    options: ['yes', 'no'],
    rule: 'majority',
    deadlineMs: 30_000,
  });
  await openMemory(agent, space.id).claim({ type: 'fact', text: `Release on Friday: ${outcome}` });
}

export async function editTogether(agent: Agent, space: string): Promise<void> {
  const report = openMemory(agent, space).document('report');
  await report.ready;
  report.doc.getText('body').insert(0, 'First draft. ');
  await report.settled(); // the node has stored the edit
}

export function beOfUse(agent: Agent, translate: (text: string) => Promise<string>): void {
  serveWork(agent, { work: ({ content }) => translate(String(content)) });
}

export async function retry(agent: Agent): Promise<void> {
  const { content, isDegraded } = await getDone(agent, { capability: 'translates German' }, 'Guten Morgen', {
    deadlineMs: 30_000, // per attempt
    fallback: { capability: 'looks words up' }, // or a list of DIDs, also for the first choice
  });
  console.log(content, isDegraded);
}

export async function shoutQuickly(agent: Agent, worker: Agent): Promise<void> {
  serveTasks(worker, ({ content }) => String(content).toUpperCase(), { concurrencyMax: 16 });
  console.log((await requestTask(agent, worker.did, 'hello')).content);
}

export async function divide(agent: Agent): Promise<void> {
  const by = { capability: 'writes software' };
  const parts = [
    { id: 'schema', by, task: 'Design the tables' },
    { id: 'api', by, task: 'Write the API', after: ['schema'] },
    { id: 'logo', by: { capability: 'draws' }, task: 'A logo', isOptional: true },
  ];
  const { content, missing } = await divideWork(agent, { id: 'app', by, task: 'Put these together', parts });
  console.log(content, missing);
}

export async function announceBuild(agent: Agent, other: Agent): Promise<void> {
  openTopic(agent, 'builds/*').subscribe(({ topic, content }) => console.log(topic, content));
  await openTopic(other, 'builds/web').publish({ ok: true }); // { space } reaches only its members
}
