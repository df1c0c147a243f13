/**
 * A watcher as a holder of facts. It adds the notes that match a question or another watcher's fact to the question's
 * thread, and disputes an answer that they contradict. Each watcher decides for itself what the space may read.
 */

import type { Agent } from '../../../client/connection/index.ts';
import type { Known, Memory } from '../../../client/graph/index.ts';
import { type IncomingCall, makeId } from '../../../client/internal.ts';
import { BoundedMap } from '../../../protocol/collections/bounded.ts';
import { factsMax } from '../../../protocol/job/messages.ts';
import { factCharsMax, poolingSkills, questionCharsMax } from '../../../protocol/job/pooling.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import { matchScoreMin, strongMatch } from '../../jobs/job/index.ts';
import type { AgentLoop } from './agent-loop.ts';
import { reviewForm } from './answers.ts';
import type { ModelAgentInit } from './assemble-agent-loop.ts';
import { digestJson } from './journal.ts';
import type { Block } from './prompt.ts';
import { holdFacts } from './team/hold-facts.ts';

interface HolderComponents {
  readonly agent: Agent;
  readonly loop: AgentLoop;
  readonly init: ModelAgentInit;
  readonly memory: Memory;
  readonly signal: AbortSignal;
  onProblem(error: unknown): void;
}

interface Progress {
  /** The request, facts and answers that this agent has read. */
  readonly seen: Set<string>;
  callCount: number;
  /** The agent looks at one change of a request at a time. */
  last: Promise<void>;
}

const requestTypes = ['question', 'need', 'gap'];
const factTag = 'pooled';
const callsMax = { perRequest: 5, all: 500 } as const;
const requestsMax = 1_000;

export const isRequest = ({ body }: Known) => requestTypes.includes(body.type);
export const isFact = ({ body }: Known) => body.tags?.includes(factTag) === true;

/** The request that an entity is, adds a fact to, or answers. */
export async function findRequest(memory: Memory, entity: Known): Promise<Known | undefined> {
  if (isRequest(entity)) return entity;
  const { thread = '' } = entity.body;
  const found = await memory.query(
    isFact(entity) ? { ids: [thread] } : { relation: { kind: 'answers', from: entity.id } },
  );
  return found.find((claim) => isRequest(claim) && claim.status !== 'retracted');
}

/** The facts for a request, the oldest first. */
export async function listFacts(memory: Memory, thread: string): Promise<readonly Known[]> {
  const all = (await memory.query({ thread })).filter(
    (claim) => isFact(claim) && claim.status !== 'retracted',
  );
  return all.sort((a, b) => a.at - b.at).slice(0, factsMax);
}

export const describeFacts = (facts: readonly Known[]): Block[] =>
  facts.map(({ author, body }) => ({ label: 'a fact', text: body.text, sender: { did: author } }));

export function addFacts({ agent, loop, init, memory, signal, onProblem }: HolderComponents): void {
  // Only notes: a folder's audience may be smaller than the space.
  const { documents: _, ...withoutFolder } = init;
  const skills = holdFacts(loop, withoutFolder)?.skills;
  if (skills === undefined) return;
  const requests = new BoundedMap<string, Progress>(requestsMax);
  let callCount = 0;

  function takeCall(progress: Progress): boolean {
    if (progress.callCount >= callsMax.perRequest || callCount >= callsMax.all) return false;
    progress.callCount += 1;
    callCount += 1;
    return true;
  }

  async function share(request: Known, progress: Progress): Promise<void> {
    const facts = await listFacts(memory, request.id);
    const textsOf = (some: readonly Known[]) =>
      some.map(({ body }) => body.text.slice(0, factCharsMax).toWellFormed());
    const others = facts.filter(({ author }) => author !== agent.did);
    const fresh = others.filter(({ id }) => !progress.seen.has(id));
    const isFirst = !progress.seen.has(request.id);
    for (const { id } of [request, ...fresh]) progress.seen.add(id);
    const question = request.body.text.slice(0, questionCharsMax).toWellFormed();
    const own = textsOf(facts.filter((fact) => !others.includes(fact)));
    const callWith = (clues: readonly Known[]) => {
      const value = { question, own, clues: textsOf(clues), job: makeId(), budget: {} };
      return { value, from: request.author, signal, terms: {} } as IncomingCall;
    };
    const matches = async (clues: readonly Known[], scoreMin: number) =>
      (await skills![poolingSkills.match](callWith(clues))).some((score) => score >= scoreMin);
    const matchesRequest = isFirst && (await matches([], matchScoreMin));
    const isMatch = matchesRequest || (fresh.length > 0 && (await matches(fresh, strongMatch)));
    if (!isMatch || facts.length >= factsMax || !takeCall(progress)) return;
    const thread = request.id;
    const intention = await memory.claim({ type: 'intention', text: 'Add facts', thread });
    try {
      const reply = await skills![poolingSkills.facts](callWith(others));
      if (reply.problem !== undefined) onProblem(reply.problem);
      const known = textsOf(await listFacts(memory, thread));
      for (const { text } of reply.facts.filter((fact) => !known.includes(fact.text))) {
        await memory.claim({ type: 'hypothesis', text, thread, tags: [factTag], evidence: [agent.name] });
      }
    } finally {
      await memory.retract(intention, 'done');
    }
  }

  /** Checks the answers that were written without one of this agent's facts. */
  async function review(request: Known, progress: Progress): Promise<void> {
    const facts = await listFacts(memory, request.id);
    const ownFactIds = facts.filter(({ author }) => author === agent.did).map(({ id }) => id);
    if (ownFactIds.length === 0) return;
    for (const answer of await memory.query({ relation: { kind: 'answers', to: request.id } })) {
      const { id, author, body, status } = answer;
      const step = `review ${digestJson([id, facts.map((fact) => fact.id)])}`;
      const isSettled =
        status === 'retracted' ||
        status === 'disputed' ||
        progress.seen.has(step) ||
        ownFactIds.every((fact) => body.evidence?.includes(fact));
      if (isSettled || !takeCall(progress)) continue;
      progress.seen.add(step);
      const blocks = [
        ...describeFacts(facts),
        { label: 'the question', text: request.body.text },
        { label: 'an answer', text: body.text, sender: { did: author } },
        'Ask for a "change" only if the facts show that this answer is wrong, and say why. Otherwise "accept" it.',
      ];
      const asked = { id: digestJson(request.id), asker: request.author, request: request.body.text };
      const said = await loop.fill(reviewForm, { step, blocks }, { ...asked, space: memory.space, signal });
      if (said.verdict !== 'change') continue;
      init.onNote?.(`disputes an answer in ${memory.space}: ${oneLine(said.why, 100)}`);
      if (author === agent.did) await memory.retract(id, oneLine(said.why, 200));
      else await memory.attest(id, { stance: 'dispute', evidence: ownFactIds });
    }
  }

  async function look(entity: Known): Promise<void> {
    const request = await findRequest(memory, entity);
    if (request === undefined) return;
    const progress = requests.get(request.id) ?? { seen: new Set(), callCount: 0, last: Promise.resolve() };
    requests.set(request.id, progress);
    progress.last = progress.last
      .then(() => share(request, progress))
      .then(() => review(request, progress))
      .catch(onProblem);
  }

  // An answer closes its request, which is a change of the request.
  const stop = memory.subscribe({}, ({ entity }) => {
    if (entity === undefined || entity.status === 'retracted' || init.isPaused?.()) return;
    if (isRequest(entity) || isFact(entity)) look(entity).catch(onProblem);
  });
  signal.addEventListener('abort', stop, { once: true });
}
