/** An LLM agent that watches a space's knowledge graph, and answers open questions there without being asked. */

import type { Agent } from '../../../client/connection/index.ts';
import { type Known, monitorMemory, openMemory } from '../../../client/graph/index.ts';
import { wordSimilarity } from '../../../protocol/attention/index.ts';
import { oneLine } from '../../../protocol/fence.ts';
import { errorTextOf } from '../../jobs/job/index.ts';
import type { AgentLoop } from './agent-loop.ts';
import type { ModelAgentInit } from './assemble-agent-loop.ts';
import { lineAfter, signalWords } from './job-prompt.ts';
import { digestJson } from './journal.ts';

/** Only requests are answered. Reacting to other claims would let two agents answer each other without end. */
const requestTypes = ['question', 'need', 'gap'];
const claimCharsMax = 4_000;

/** Watches until `signal` aborts. The monitor limits the rate, and skips what another agent has announced. */
export function watchSpace(
  agent: Agent,
  loop: AgentLoop,
  init: ModelAgentInit,
  space: string,
  signal: AbortSignal,
): void {
  async function answer({ id, author, body }: Known) {
    const blocks = [
      { label: 'the question', text: body.text },
      `Answer briefly. Make up no facts. If you do not know, answer only: ${signalWords.cannot}`,
    ];
    const context = { id: digestJson(id), asker: author, request: body.text, space, signal };
    const text = await loop.write({ step: `watch ${digestJson(body.text)}`, blocks }, context);
    if (lineAfter(signalWords.cannot, text) !== undefined) return [];
    init.onNote?.(`answers unasked in ${space}: ${oneLine(body.text, 60)}`);
    const claim = {
      type: 'hypothesis',
      text: text.length > claimCharsMax ? oneLine(text, claimCharsMax) : text,
      evidence: [agent.name],
    } as const;
    return [{ claim, relation: { kind: 'answers', to: id } }];
  }

  const answered = new Set<string>();
  const { stop } = monitorMemory(
    {
      memory: openMemory(agent, space),
      self: agent.did,
      similarity: init.similarity ?? wordSimilarity,
      plan(change) {
        if (!requestTypes.includes(change.body.type) || answered.has(change.id) || init.isPaused?.())
          return undefined;
        return {
          summary: `Answer: ${oneLine(change.body.text, 500)}`,
          work: () => answer(change).finally(() => answered.add(change.id)),
        };
      },
      onProblem: (error) => signal.aborted || init.onProblem?.(`watches ${space}: ${errorTextOf(error)}`),
    },
    { capabilities: [init.can] },
  );
  signal.addEventListener('abort', stop, { once: true });
}
