/** Warns an agent whose answers have become unlike its first ones, and lowers its rank. */
import { createDriftWatch, type DriftEffect } from '../../../discovery/learning/index.ts';
import type { VectorSource } from '../../../discovery/vector-source.ts';
import type { Did } from '../../../protocol/brand.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import type { Draft } from '../../../protocol/messages.ts';
import type { PeerCore } from '../core/index.ts';
import type { LocalAgent, LocalAgents, Speaker } from '../presence/index.ts';

export interface DriftComponents {
  readonly core: PeerCore;
  readonly agents: LocalAgents;
  readonly vectors: VectorSource;
  readonly speaker: Speaker;
  readonly findOperator: () => LocalAgent;
}

const excerptLength = 600;

export function watchDrift(components: DriftComponents) {
  const { core, agents, vectors } = components;
  const drift = createDriftWatch();
  const rankFactors = new Map<Did, number>();

  function answered(asker: Did, worker: Did, { id, text }: { id: string; text: string }): void {
    if (text === '') return;
    const vector = vectors.embed(text.slice(0, excerptLength));
    const atMs = core.clock.nowMs();
    // All scores are equal, so the agent's earliest answers become the examples shown to it after drift.
    for (const effect of drift.step({
      type: 'output-observed',
      atMs,
      agent: worker,
      output: id,
      vector,
      score: 1,
    })) {
      performDrift(asker, effect);
    }
  }

  function performDrift(asker: Did, effect: DriftEffect): void {
    switch (effect.type) {
      case 'set-rank-factor':
        rankFactors.delete(effect.agent);
        if (effect.factor < 1) rankFactors.set(effect.agent, effect.factor);
        return;
      case 'ask-reanchor':
        core.note({ kind: 'drift', agent: effect.agent, step: 'reanchor' });
        return sendConcern(asker, effect.agent, 'should', {
          drift: 'Your latest answers are unlike your first ones. Go back to what these did.',
          examples: effect.examples,
        });
      case 'rest-agent':
        core.note({ kind: 'drift', agent: effect.agent, step: 'rest' });
        return sendConcern(asker, effect.agent, 'must', {
          drift:
            'Your answers stay unlike your first ones. You are asked last until they are like them again.',
        });
      case 'persist':
      case 'ignored':
        return;
    }
  }

  function sendConcern(asker: Did, agent: Did, severity: 'should' | 'must', content: JsonObject): void {
    const by = agents.get(asker);
    // The node cannot sign for a requester that holds its own key, so the node's own agent sends the message.
    components.speaker.post(by?.isHosted === true ? by : components.findOperator(), {
      type: 'concern',
      to: agent,
      content,
      severity,
    } as Draft);
  }

  function rankFactorOf(agent: Did): number {
    return rankFactors.get(agent) ?? 1;
  }

  return { answered, rankFactorOf };
}
