/** The way from nested work up to the callers that listen. Events and questions take the same call. */
import * as z from 'zod';
import type { Did } from '../../protocol/brand.ts';
import { type ListenerAddress, listenSkill } from '../../protocol/calls/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { Agent } from '../connection/index.ts';

const id = z.string().max(200);
export const questionLengthMax = 8_000;

/** What a handler reports. Its listener turns that into the events of AG-UI. */
const stepForm = z.discriminatedUnion('type', [
  z.object({ type: z.literal('start') }),
  z.object({ type: z.literal('text'), message: id, delta: z.string().min(1) }),
  z.object({ type: z.literal('text-end'), message: id, isVoid: z.boolean().optional() }),
  z.object({ type: z.literal('tool'), call: id, name: z.string(), input: z.string() }),
  z.object({ type: z.literal('tool-result'), call: id, content: z.string() }),
  z.object({ type: z.literal('end'), error: z.string().optional() }),
]);
const reportForm = z.object({
  /** `work` is the same in all attempts at one call or part. */
  run: z.object({ id, name: z.string().max(200), work: id, parent: id.optional() }),
  /** A later release may add kinds of steps. */
  steps: z.array(stepForm.optional().catch(undefined)),
});
const questionForm = z.object({
  id,
  text: z.string().max(questionLengthMax),
  schema: z.record(z.string(), z.unknown()).optional(),
  from: z.string(),
  refusal: z.string().optional(),
});
const noteForm = z.object({ to: id, report: reportForm.optional(), question: questionForm.optional() });
const replyForm = z.object({
  /** After `open` and `away`, the asker repeats its question. Without `answer`, `answered` declines. */
  state: z.enum(['answered', 'failed', 'open', 'away', 'closed']),
  answer: z.unknown().optional(),
  reason: z.string().optional(),
});

export type RunStep = z.infer<typeof stepForm>;
export type Report = z.infer<typeof reportForm>;
export type AskedQuestion = z.infer<typeof questionForm>;
export type Note = Omit<z.infer<typeof noteForm>, 'to'>;
export type Reply = z.infer<typeof replyForm>;
export type Listener = (note: Note, signal: AbortSignal) => Promise<Reply>;

/** A listener holds a question's call for half of this time. */
export const sendMs = 10_000;

/** By agent and id. Callers that share an idempotency key share an id. */
const listeners = new WeakMap<Agent, Map<string, Set<Listener>>>();

/** Returns the function that removes the listener. */
export function listen(agent: Agent, listenerId: string, listener: Listener): () => void {
  if (!listeners.has(agent)) {
    listeners.set(agent, new Map());
    agent.calls.serve(listenSkill, ({ value, signal }) => {
      const { to, ...note } = noteForm.parse(value);
      return takeNote(agent, to, note, signal);
    });
  }

  const byId = listeners.get(agent)!;
  const same = byId.get(listenerId) ?? new Set();
  byId.set(listenerId, same.add(listener));
  return () => {
    if (same.delete(listener) && same.size === 0) byId.delete(listenerId);
  };
}

/** All listeners get a report, and the latest one gets a question. */
async function takeNote(agent: Agent, listenerId: string, note: Note, signal: AbortSignal): Promise<Reply> {
  const all = [...(listeners.get(agent)?.get(listenerId) ?? [])];
  const replies = await Promise.all((note.question ? all.slice(-1) : all).map((one) => one(note, signal)));
  return replies.at(-1) ?? { state: 'closed' };
}

/** Never rejects. */
export async function sendUp(
  agent: Agent,
  to: ListenerAddress,
  note: Note,
  signal: AbortSignal,
): Promise<Reply> {
  if (!to.isLasting) return sendTo(agent, to.did, to.id, note, signal);

  const [listed] = await Promise.allSettled([agent.listAgents([to.did])]);
  const replicas = listed.status === 'fulfilled' ? listed.value.filter(({ isOnline }) => isOnline) : [];
  const { promise, resolve } = Promise.withResolvers<Reply>();
  const sending = replicas.map(async ({ did }) => {
    const reply = await sendTo(agent, did, to.id, note, signal);
    if (reply.state !== 'closed' && reply.state !== 'away') resolve(reply);
  });
  // Between two attempts of a durable run, nobody listens.
  return Promise.race([promise, Promise.all(sending).then((): Reply => ({ state: 'away' }))]);
}

async function sendTo(agent: Agent, did: Did, to: string, note: Note, signal: AbortSignal): Promise<Reply> {
  if (did === agent.did) return takeNote(agent, to, note, signal);

  try {
    const request = { skill: listenSkill, value: { to, ...note }, timeoutMs: sendMs, signal };
    return replyForm.parse(await agent.calls.call(request, { replicas: () => [{ did }] }));
  } catch (error) {
    const { kind, reason } = error instanceof AmpError ? error.facts : {};
    if (kind === 'failed' || kind === 'denied') return { state: 'failed', reason: String(reason) };
    return { state: kind === 'unsupported' ? 'closed' : 'away' };
  }
}
