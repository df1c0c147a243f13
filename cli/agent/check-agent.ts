/** `ampmesh agent check`: tests each model of an agent file, and says what to change. */

import { windowTokensDefault } from '../../apps/llm/agent/index.ts';
import { resolveModel, toDirectChoice } from '../../apps/llm/agent-file/local-model.ts';
import { openChoice, readCredentials } from '../../apps/llm/agent-file/open-llm.ts';
import {
  listModels,
  openSecrets,
  readAgentFile,
  readSaved,
} from '../../apps/llm/agent-file/read-agent-file.ts';
import { checkModel, type Finding } from '../../apps/llm/providers/check-model.ts';
import { checkToolLoop } from '../../apps/llm/providers/check-tool-loop.ts';
import { exitCodes } from '../terminal/exit.ts';
import { json, note, print } from '../terminal/screen.ts';

const toolFields = ['tools', 'code', 'search', 'mesh', 'divide', 'memory'] as const;

export async function checkAgent(
  path: string,
  flags: { readonly json?: boolean; readonly live?: boolean },
): Promise<void> {
  const file = await resolveModel(readAgentFile(path, readSaved(path, 'The agent’s file'), note));
  const secrets = openSecrets(path);
  const needing = toolFields.filter((field) => [file[field]].flat().some(Boolean));
  const show = flags.json === true ? () => undefined : print;
  const models = [];
  for (const given of listModels(file)) {
    const choice = await toDirectChoice(given);
    const { key, headers } = readCredentials(choice, secrets);
    const findings: Finding[] = [];
    show(`${choice.name} at ${choice.url}`);
    async function* runChecks(): AsyncGenerator<Finding> {
      yield* checkModel({ ...choice, headers }, key, needing);
      if (flags.live !== true || findings[0]?.status === 'failed') return;
      const opened = await openChoice(given, secrets);
      yield* checkToolLoop(
        opened.call,
        opened.window ?? (await opened.call.readWindow?.()) ?? windowTokensDefault,
      );
    }
    for await (const finding of runChecks()) {
      const { check, status, detail, advice } = finding;
      findings.push(finding);
      show(`  ${status.padEnd(8)} ${check}: ${detail}`, ...(advice ? [`${' '.repeat(11)}${advice}`] : []));
      if (status === 'failed') process.exitCode = exitCodes.failure;
    }
    models.push({ name: choice.name, url: choice.url, findings });
  }
  if (flags.json === true) print(json({ models }));
}
