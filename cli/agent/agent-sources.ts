/** Reads the files of `ampmesh agent run`. A CrewAI or Claude Code file becomes one agent file for each agent in it. */
import { stringify } from 'yaml';
import { importAgents } from '../../apps/llm/agent-file/import-agents.ts';
import { readSaved } from '../../apps/llm/agent-file/read-agent-file.ts';
import { AmpError } from '../../protocol/errors.ts';
import { note } from '../terminal/screen.ts';
import { readSetFlags } from '../workflows/read-flow-file.ts';
import { chooseModel, type ModelFlags, openPrompt } from './new-agent.ts';

/** @throws AmpError AMP-1501 for an invalid file, AMP-1502 if no model is chosen for an imported agent */
export async function readAgentSources(
  paths: readonly string[],
  flags: ModelFlags & { readonly set: readonly string[] },
): Promise<readonly { readonly path: string; readonly text: string }[]> {
  const sources = [];
  let model: object | undefined;
  for (const path of paths) {
    const text = readSaved(path, 'The agent’s file');
    const imported = importAgents(path, text, readSetFlags(flags.set));
    if (imported === undefined) {
      sources.push({ path, text });
      continue;
    }
    note(`${path} is ${imported.description}.`, ...imported.warnings);
    model ??= { ...(await askForModel(path, flags)), key: flags.key };
    sources.push(...imported.agents.map((fields) => ({ path, text: stringify({ ...fields, model }) })));
  }
  const hasModelFlags = (flags.url ?? flags.model ?? flags.key) !== undefined;
  if (model === undefined && hasModelFlags) {
    throw new AmpError(
      'AMP-1502',
      '--url, --model and --key apply only to CrewAI and Claude Code files. In an agent file, set the field `model`.',
    );
  }
  return sources;
}

async function askForModel(path: string, flags: ModelFlags) {
  if (process.stdin.isTTY) {
    const prompt = openPrompt();
    return chooseModel(flags, prompt.ask).finally(prompt.close);
  }
  return chooseModel(flags, () => {
    throw new AmpError('AMP-1502', `${path} needs a model: add --url http://127.0.0.1:11434 --model NAME.`);
  });
}
