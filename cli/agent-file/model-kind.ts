/** The kind of agent that a file describes: it thinks with a language model. */
import { runExpert } from '../../client/job/index.ts';
import { createModelExpert } from '../../client/model/index.ts';
import type { AgentKind } from './agent-kind.ts';
import { findTrouble, openModel } from './open-model.ts';
import { readAgentFile, readModelKey } from './read-agent-file.ts';

/** @throws AmpError AMP-1501 for a file that is wrong */
export async function openModelKind(path: string, warn: (line: string) => void): Promise<AgentKind> {
  const file = readAgentFile(path);
  const { name, can, instructions } = file;
  const model = await openModel(file.model, readModelKey(file.model, path));
  void findTrouble(file.model).then((trouble) => {
    if (trouble !== undefined) warn(`${name}: ${trouble}`);
  });
  return {
    name,
    capabilities: [{ text: can }],
    // It hears every request and judges for itself.
    threshold: 0,
    serve({ agent, note: onNote, warn: onProblem }) {
      const expert = createModelExpert(agent, {
        can,
        model,
        windowTokens: file.model.window,
        onProblem,
        ...(instructions === undefined ? {} : { instructions }),
      });
      return runExpert(agent, expert, { callsAtOnce: file.budget.callsAtOnce, onNote, onProblem });
    },
  };
}
