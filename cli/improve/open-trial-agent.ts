/** Runs the agent of a file on a node of its own, with any version of its instructions, and counts what the LLMs cost. */
import { dirname, resolve } from 'node:path';
import { findEnclosingRule } from '../../apps/documents/host/private-places.ts';
import { errorTextOf } from '../../apps/jobs/job/index.ts';
import { countTokens, type Model, type ModelOption, priceOfCall } from '../../apps/llm/agent/index.ts';
import type { AgentFile } from '../../apps/llm/agent-file/agent-fields.ts';
import { resolveModel, toDirectChoice } from '../../apps/llm/agent-file/local-model.ts';
import { openChoice } from '../../apps/llm/agent-file/open-llm.ts';
import { listModels, openSecrets } from '../../apps/llm/agent-file/read-agent-file.ts';
import type { EvalCase } from '../../apps/scores/index.ts';
import { checkFolder, type Knowledge } from '../../apps/sources/folder/serve-folder.ts';
import { AmpError } from '../../protocol/errors.ts';
import { openRecording } from '../eval/recorded-model.ts';
import { startTeam } from '../eval/strategies.ts';
import type { Reply } from './search-instructions.ts';

export type MeteredLlm = Awaited<ReturnType<typeof openMeteredLlm>>;

/** Opens the first model of an agent file. `used` leaves out the calls that the file `record` answers. */
export async function openMeteredLlm(path: string, file: AgentFile, record: string | undefined) {
  const choice = await toDirectChoice(listModels(await resolveModel(file))[0]!);
  const model = await openChoice(choice, openSecrets(path));
  const used = { model: choice.name, calls: 0, tokens: 0, cost: choice.price && 0 };
  const errors: string[] = [];
  const metered: Model = async (request) => {
    used.calls += 1;
    const answer = await model.call(request).catch((error: unknown) => {
      errors.push(errorTextOf(error));
      throw error;
    });
    const written = answer.writtenCount || countTokens(answer.text);
    const tokens = answer.tokenCount || countTokens(request.system + request.prompt) + written;
    used.tokens += tokens;
    if (used.cost !== undefined) used.cost += priceOfCall(model, Math.max(0, tokens - written), written);
    return answer;
  };
  const { modelOf } = openRecording(
    record,
    Object.assign(metered, model.call),
    `${choice.name} ${choice.temperature}`,
  );
  const modelFor = (caller: string): ModelOption => ({
    ...model,
    call: Object.assign(modelOf(caller), { readWindow: async () => model.call.readWindow?.() }),
  });
  return { modelFor, used, errors };
}

/**
 * Returns the folder of the agent's documents, with the limits on what it shares.
 * @throws AmpError AMP-1502 for a private folder, whose content could reach the proposer and the instructions
 */
export function findKnowledge(path: string, { knowledge }: AgentFile): Knowledge | undefined {
  if (knowledge === undefined) return undefined;
  const folder = checkFolder(resolve(dirname(path), knowledge.folder));
  if (knowledge.with === undefined && findEnclosingRule(folder) === undefined) {
    return { folder, share: knowledge.share, exclude: knowledge.exclude };
  }
  throw new AmpError(
    'AMP-1502',
    `${folder} is a private folder, and its content could end up in the instructions, which serve everybody. Improve a copy of ${path} whose \`knowledge\` is an open folder.`,
  );
}

export async function openTrialAgent(
  { name, can }: AgentFile,
  knowledge: Knowledge | undefined,
  llm: MeteredLlm,
) {
  let current = '';
  // One agent has no rivals to wait for. `isPrivate` keeps no findings, which would help the version that runs second.
  const team = await startTeam(llm.modelFor, { offerWindowMs: 0, quietMs: 0, isPrivate: true }, () => [
    { name, can, instructions: current || undefined, knowledge },
  ]);

  async function answer(instructions: string, evalCase: EvalCase): Promise<Reply> {
    current = instructions;
    llm.errors.length = 0;
    try {
      const { text, end } = await team.answer({
        ...evalCase,
        ask: [...evalCase.facts, evalCase.ask].join('\n\n'),
      });
      // An agent that asks back, or says that it lacks something, has answered.
      const isOwnChoice = (end === 'incomplete' || end === 'needs-input') && llm.errors.length === 0;
      if (text !== '' && (end === 'complete' || isOwnChoice)) return { text };
      return { failure: llm.errors.at(-1) ?? `the job ended as "${end}" without an answer` };
    } catch (error) {
      if (!(error instanceof AmpError)) throw error;
      return { failure: error.what };
    }
  }

  return { answer, stop: team.stop };
}
