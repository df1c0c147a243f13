/**
 * An LLM agent that watches a space's knowledge graph, and answers open questions there without being asked. It waits
 * until the watching agents have added their facts, and answers again if an answer is disputed.
 */

import type { Agent } from '../../../client/connection/index.ts';
import { type Known, type Memory, monitorMemory, openMemory } from '../../../client/graph/index.ts';
import { waitFor } from '../../../client/internal.ts';
import { wordSimilarity } from '../../../protocol/attention/index.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import { errorTextOf } from '../../jobs/job/index.ts';
import { addFacts, describeFacts, findRequest, isFact, isRequest, listFacts } from './add-facts.ts';
import type { AgentLoop } from './agent-loop.ts';
import type { ModelAgentInit } from './assemble-agent-loop.ts';
import { lineAfter, signalWords } from './job-prompt.ts';
import { digestJson } from './journal.ts';

const claimCharsMax = 4_000;
/** A watcher announces within this time that a new fact matches its notes. */
const quietMs = 500;
/** A watcher that is killed leaves its announcement behind. */
const poolingMsMax = 300_000;

/** Watches until `signal` aborts. The monitor limits the rate, and skips what another agent has announced. */
export function watchSpace(
  agent: Agent,
  loop: AgentLoop,
  init: ModelAgentInit,
  space: string,
  signal: AbortSignal,
): void {
  const memory = openMemory(agent, space);
  const onProblem = (error: unknown) =>
    void (signal.aborted || init.onProblem?.(`watches ${space}: ${errorTextOf(error)}`));

  async function answer({ id, author, body }: Known) {
    await untilPooled(memory, id, signal);
    const answers = await memory.query({ relation: { kind: 'answers', to: id } });
    if (answers.some(({ status }) => status !== 'disputed' && status !== 'retracted')) return [];
    const facts = await listFacts(memory, id);
    const blocks = [
      ...describeFacts(facts),
      { label: 'the question', text: body.text },
      `Answer briefly. Make up no facts. If you do not know, answer only: ${signalWords.cannot}`,
    ];
    const context = { id: digestJson(id), asker: author, request: body.text, space, signal };
    const text = await loop.write({ step: `watch ${digestJson(blocks)}`, blocks }, context);
    if (lineAfter(signalWords.cannot, text) !== undefined) return [];
    init.onNote?.(`answers unasked in ${space}: ${oneLine(body.text, 60)}`);
    const claim = {
      type: 'hypothesis',
      text: text.length > claimCharsMax ? oneLine(text, claimCharsMax) : text,
      evidence: [agent.name, ...facts.map((fact) => fact.id)],
    } as const;
    return [{ claim, relation: { kind: 'answers', to: id } }];
  }

  /** One answer to each question, so that two agents cannot answer each other without end. */
  const answered = new Set<string>();
  const { stop } = monitorMemory(
    {
      // A fact or a disputed guess may resemble the question, but does not make an answer redundant.
      memory: {
        ...memory,
        query: async (query) =>
          (await memory.query(query)).filter((claim) => !isFact(claim) && claim.status !== 'disputed'),
      },
      self: agent.did,
      similarity: init.similarity ?? wordSimilarity,
      async plan(change) {
        const deservesLook = () => isRequest(change) || change.status === 'disputed';
        if (init.isPaused?.() || !deservesLook()) return undefined;
        const request = await findRequest(memory, change);
        if (request === undefined || answered.has(request.id)) return undefined;
        return {
          summary: `Answer: ${oneLine(request.body.text, 500)}`,
          work: () => answer(request).finally(() => answered.add(request.id)),
        };
      },
      onProblem,
    },
    // An agent's notes may bear on a question that is far from its skills.
    { capabilities: [init.can], relevanceMin: 0 },
  );
  signal.addEventListener('abort', stop, { once: true });
  addFacts({ agent, loop, init, memory, signal, onProblem });
}

/** Resolves once no watcher has announced facts for the request. Facts that come later may dispute the answer. */
function untilPooled(memory: Memory, thread: string, signal: AbortSignal): Promise<void> {
  const fromMs = Date.now() - poolingMsMax;
  return waitFor({ signal, timeoutMs: poolingMsMax }, (resolve, reject) => {
    let timer: ReturnType<typeof setTimeout> | undefined;
    function lookSoon(): void {
      clearTimeout(timer);
      const own = setTimeout(() => {
        memory.query({ thread, types: ['intention'], fromMs }).then((announced) => {
          if (timer === own && announced.every(({ status }) => status === 'retracted')) resolve();
        }, reject);
      }, quietMs);
      timer = own;
    }
    lookSoon();
    return [memory.subscribe({ thread }, lookSoon), () => clearTimeout(timer)];
  });
}
