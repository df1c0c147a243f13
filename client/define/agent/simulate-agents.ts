/** Runs defined agents as the program of a scenario. As in `testMesh`, `startAgents` runs them, with a scripted LLM. */
import * as z from 'zod';
import type { ProgramContext } from '../../../protocol/programs/study.ts';
import { type AgentKey, createAgentKey, sleep } from '../../connection/index.ts';
import type { ScriptedLlm } from '../llm/open-llm.ts';
import type { AgentDefinition } from '../types.ts';
import { checkOptions, fail } from './options.ts';
import { hasState, startAgents } from './start-agents.ts';

/** Time for all nodes to start and for capabilities to spread. */
const warmUpMs = 5_000;

/** Each run loads this module again, and all nodes of the run share this key. */
let stateKey: Promise<AgentKey> | undefined;
let script: ScriptedLlm | undefined;

/**
 * In a scenario, lets a function answer `self.llm` after `answerMs` of virtual time (default 2,000), in place of
 * `languageModels`. It returns a text, or `{ text, tokens, cost }`. Call it at the top level. Elsewhere it has no effect.
 */
export function scriptLlm(answer: ScriptedLlm, init: { readonly answerMs?: number } = {}): void {
  if (typeof answer !== 'function') fail('scriptLlm takes a function from a request to a reply.');
  checkOptions('scriptLlm', init, { answerMs: z.number().min(0).optional() });
  script = async (request) => {
    await sleep(init.answerMs ?? 2_000, request.signal);
    return answer(request);
  };
}

/** Called once per node. The agents are spread over the nodes in turn, and a handler's error ends the run. */
export async function simulateAgents(
  all: readonly AgentDefinition[],
  context: ProgramContext,
): Promise<void> {
  const { index, agentCount, nodes, log, noteAgents } = context;
  if (all.some(hasState)) stateKey ??= createAgentKey();
  const ownAgents = all.filter((_, at) => at % agentCount === index);
  const listNames = (agents: typeof ownAgents) => agents.map(({ name }) => name);
  noteAgents?.({
    kind: 'placed',
    names: listNames(ownAgents),
    starting: listNames(ownAgents.filter((definition) => definition.onStart)),
  });

  const callsSharedModels = context.hasModelServers === true && script === undefined;
  await startAgents(ownAgents, {
    nodes,
    stateKey: stateKey && (await stateKey),
    measure(metric, value, name) {
      context.measure(metric, value);
      noteAgents?.({ kind: 'measured', name, metric, value });
    },
    count: context.count,
    sample: context.sample,
    sources: {},
    llm: callsSharedModels ? undefined : (request) => (script ?? openRecordedLlm(context))(request),
    beforeStart: () => sleep(warmUpMs),
    onStartEnded: (name) => noteAgents?.({ kind: 'finished', name }),
    onLog: (name, text) => log?.(name, text),
    onWarning: (text) =>
      log?.(ownAgents.length === 1 ? ownAgents[0]!.name : `an agent on n${index}`, text, true),
    onError(name, error) {
      noteAgents?.({ kind: 'failed', name });
      setTimeout(() => {
        throw error;
      });
    },
  });
}

function openRecordedLlm(context: ProgramContext): ScriptedLlm {
  return async ({ model = 'default', ...request }) => {
    const { text, tokenCount: tokens, cost, isCutOff = false } = await context.model(model)(request);
    return { text, tokens, cost, isCutOff, model };
  };
}
