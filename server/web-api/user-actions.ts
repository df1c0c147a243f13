/**
 * The actions of a web UI user. They are sent by the user's own agent, so the node enforces their token's permissions.
 */
import * as z from 'zod';
import { mediaTypeOfName } from '../../apps/documents/files/attachments.ts';
import { askOrRecall, startJob } from '../../apps/jobs/ask/index.ts';
import { castVote } from '../../apps/launch/adapters/ballots.ts';
import { retryShape } from '../../apps/runs/index.ts';
import { openFlows } from '../../apps/workflows/index.ts';
import { type Agent, reasonOf, type Saying } from '../../client/connection/index.ts';
import { openMemory } from '../../client/graph/index.ts';
import { moderateSpace } from '../../client/space/index.ts';
import type { Observability } from '../../node/observability/index.ts';
import { hasRight } from '../../node/permissions/index.ts';
import type { Spending } from '../../protocol/budget/spending.ts';
import { AmpError } from '../../protocol/errors.ts';
import { askOptions, pickAskOptions } from '../../protocol/job/ask-options.ts';
import { conversationSchema } from '../../protocol/job/messages.ts';
import * as f from '../../protocol/message-fields.ts';
import type { InboxItem } from './browser/api-types.ts';
import { findVisibleJob } from './jobs.ts';
import type { PageViewer, Person } from './person.ts';
import { runsInit, runsOf } from './runs.ts';

const text = z.string().trim().min(1).max(20_000);
const askAct = z.object({
  act: z.literal('ask'),
  query: text,
  files: z.array(f.fileReference.omit({ mediaType: true })).max(64),
  cost: z.number().positive().optional(),
  tokens: z.int().positive().optional(),
  review: z.boolean(),
  fresh: z.boolean().default(false),
  ...askOptions,
  conversation: conversationSchema.optional(),
});
const answerAct = z.object({
  act: z.literal('answer'),
  item: f.messageId,
  text: text.optional(),
  choice: z.array(z.string()).max(32).optional(),
  cost: z.number().min(0).optional(),
  minutes: z.number().positive().optional(),
});
const inJob = { space: f.spaceId, of: f.messageId };

export const actSchema = z.discriminatedUnion('act', [
  askAct,
  answerAct,
  z.object({ act: z.enum(['approve', 'deny']), run: f.line, question: f.line, text: text.optional() }),
  z.object({ act: z.literal('retry'), run: f.line, ...retryShape }),
  z.object({ act: z.enum(['cancel', 'delete-run']), run: f.line }),
  z.object({ act: z.literal('pass'), item: f.messageId }),
  z.object({ act: z.enum(['stop', 'join', 'delete']), job: f.messageId }),
  z.object({ act: z.enum(['concern', 'change', 'revise']), ...inJob, text, concern: f.messageId.optional() }),
  z.object({ act: z.literal('accept'), ...inJob }),
  z.object({
    act: z.enum(['support', 'dispute', 'abstain']),
    evidence: z.string().max(256).optional(),
    space: f.spaceId,
    claim: z.string().max(384),
  }),
  z.object({ act: z.literal('skill'), text: z.string().trim().max(2_000) }),
]);
export type PageAct = z.infer<typeof actSchema>;

/** The maximum number of running jobs per person. The node's own process follows each of them. */
const asksMax = 16;
const receipts = {
  ask: 'You offered; if you are chosen, your part appears here',
  call: 'You bid; if you win, the task appears here when bidding ends',
  part: 'You contributed',
  task: 'You delivered',
  ballot: 'You voted',
};
/** People are not asked how sure they are. */
const confidence = 0.9;

export async function perform(
  observability: Observability,
  viewer: PageViewer,
  wanted: PageAct,
): Promise<unknown> {
  const person = viewer.person!;
  const agent = await person.agent();
  switch (wanted.act) {
    case 'ask':
      return startAsk(observability, person, agent, wanted);
    case 'stop': {
      const running = person.asks.get(wanted.job);
      if (running === undefined) throw new AmpError('AMP-2503', 'This job has ended, or is not yours.');
      return running.abort();
    }
    case 'delete': {
      const { space, end } = findVisibleJob(observability, viewer, wanted.job);
      if (space === undefined || end === undefined) {
        throw new AmpError('AMP-2503', 'Only a job that has ended with a team can be deleted.');
      }
      const { unheard } = await moderateSpace(agent, space).erase();
      if (unheard.length === 0) return undefined;
      throw new AmpError('AMP-2503', `Deleted here. ${unheard.length} other nodes are offline.`);
    }
    case 'join': {
      const { asker: to, id: thread } = findVisibleJob(observability, viewer, wanted.job);
      return agent.send({
        type: 'capability_match',
        to,
        thread,
        confidence,
        offer: 'I read and review',
        provides: [],
      });
    }
    case 'concern':
      return agent.send({
        type: 'concern',
        space: wanted.space,
        parent: wanted.of,
        content: wanted.text,
        severity: 'must',
      });
    case 'accept':
    case 'change': {
      const { act: verdict, space, of } = wanted;
      const why = 'text' in wanted && { content: wanted.text };
      return agent.send({ type: 'review', space, of, parent: of, verdict, ...why, ext: { judged: true } });
    }
    case 'revise': {
      const { space, of: supersedes, text: content, concern } = wanted;
      return agent.send({
        type: 'revise',
        space,
        supersedes,
        content,
        meets: [person.partId],
        ...(concern && { concern }),
      });
    }
    case 'support':
    case 'dispute':
    case 'abstain':
      return openMemory(agent, wanted.space).attest(wanted.claim, {
        stance: wanted.act,
        ...(wanted.evidence && { evidence: [wanted.evidence] }),
      });
    case 'approve':
    case 'deny':
      return openFlows(agent, runsInit).answer(
        wanted.run,
        wanted.question,
        wanted.act,
        wanted.text,
        viewer.name,
        viewer.access.name,
      );
    case 'retry': {
      const { run, budget, concurrency, force } = wanted;
      // The run's page counts the inputs that stay unknown.
      const terms = {
        budget: budget as Spending | undefined,
        concurrency,
        force,
        onUnknown: () => undefined,
      };
      return { id: await (await runsOf(observability, viewer)).retry(run, terms) };
    }
    case 'delete-run':
      return (await runsOf(observability, viewer)).delete(wanted.run);
    case 'cancel':
      return (await runsOf(observability, viewer)).cancel(wanted.run);
    case 'skill':
      if (!hasRight(viewer.access, 'join')) {
        throw new AmpError('AMP-1212', 'This token does not have the permission "join".');
      }
      return person.setSkill(wanted.text);
    case 'answer':
    case 'pass': {
      const item = person.inbox().find(({ id }) => id === wanted.item);
      if (item === undefined) {
        throw new AmpError('AMP-2503', 'This item is no longer open: it was answered, or it has expired.');
      }
      const answer = wanted.act === 'answer' ? wanted : undefined;
      if (item.kind === 'ballot') await castVote(agent, item.about, { choice: answer?.choice ?? [] });
      else if (answer !== undefined) await agent.send(writeAnswer(person, item, answer));
      else if (item.kind === 'ask') person.reportJudging(item, 0);
      else if (hasRight(viewer.access, 'join')) await agent.send(writePass(person, item));
      return person.settle(item, answer === undefined ? 'You passed' : receipts[item.kind]);
    }
  }
}

/** Resolves once the request is sent. The job continues on the node even if the browser tab is closed. */
function startAsk(
  observability: Observability,
  person: Person,
  agent: Agent,
  wanted: z.infer<typeof askAct>,
): Promise<{ readonly id: string }> {
  const { journal } = observability;
  if (person.asks.size >= asksMax) {
    throw new AmpError('AMP-1203', `You already have ${asksMax} running jobs. Wait for one, or stop it.`);
  }
  const { query, cost, tokens, review, conversation } = wanted;
  const asked = Promise.withResolvers<{ readonly id: string }>();
  const stop = new AbortController();
  const order = {
    query,
    review,
    conversation,
    ...pickAskOptions(wanted),
    files: wanted.files.map((file) => ({ ...file, mediaType: mediaTypeOfName(file.name) })),
    ...((cost ?? tokens) !== undefined && { budget: { ...(cost && { cost }), ...(tokens && { tokens }) } }),
    isFresh: wanted.fresh,
    answers: person.answers,
    isPrivate: true,
    // The job's page lets its person write to the team.
    onSpace: () => undefined,
    signal: stop.signal,
    onProblem: person.onProblem,
  };
  const { id, result } = startJob(agent, order, askOrRecall);
  person.asks.set(id, stop);
  const stopListening = agent.on(
    'sent',
    (said) => (said.id === id || said.thread === id) && asked.resolve({ id }),
  );
  void result
    // A cached answer opens the job that produced it. If the node no longer has that job, it runs again.
    .then((cached) => {
      if (cached.id === id) return;
      const isKnown = journal.find(cached.id) !== undefined;
      asked.resolve(
        isKnown ? { id: cached.id } : startAsk(observability, person, agent, { ...wanted, fresh: true }),
      );
    })
    .catch((error: unknown) => {
      asked.reject(error);
      const head = journal.find(id);
      if (head === undefined) return person.onProblem(error);
      let how: 'asker' | 'no-team' | 'abandoned' = 'abandoned';
      if (stop.signal.aborted) how = 'asker';
      else if (head.space === undefined) how = 'no-team';

      journal.end(head, {
        at: Date.now(),
        how,
        why: error instanceof AmpError ? error.what : reasonOf(error),
      });
    })
    .finally(() => {
      stopListening();
      person.asks.delete(id);
    });
  return asked.promise;
}

function writeAnswer(
  person: Person,
  item: InboxItem,
  { text, cost = 0, minutes = 10 }: z.infer<typeof answerAct>,
): Saying {
  const { from: to, id: parent, about: task, space = '', fencing = 0 } = item;
  if (item.kind === 'call') {
    return { type: 'bid', to, task, confidence, cost, timeMs: Math.ceil(minutes * 60_000) };
  }
  if (text === undefined) throw new AmpError('AMP-1502', 'Write your answer first.');
  if (item.kind === 'task') return { type: 'result', to, task, fencing, content: text };
  if (item.kind === 'part') return { type: 'proposal', space, content: text, meets: [person.partId] };
  person.promised.set(task, text);
  return {
    type: 'capability_match',
    to,
    parent,
    thread: task,
    confidence,
    offer: text,
    provides: [{ id: person.partId, text }],
  };
}

function writePass(
  { partId }: Person,
  { kind, from: to, about: task, space = '', fencing = 0 }: InboxItem,
): Saying {
  const reason = 'the person passed';
  if (kind === 'call') return { type: 'refuse', to, task, reason };
  if (kind === 'task') return { type: 'decline', to, task, fencing, reason };
  return { type: 'progress', space, task, fencing, content: { gaveUp: { about: [partId], reason } } };
}
