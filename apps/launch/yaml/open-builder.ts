/** Turns an agent file into the lead and the workers of a build or a board. */
import { homedir } from 'node:os';
import { dirname, resolve } from 'node:path';
import type { Agent } from '../../../client/connection/index.ts';
import { openAiAccessOf } from '../../../client/internal.ts';
import { openSandbox, type SandboxSettings } from '../../build/sandbox/index.ts';
import { type Builder, createBuilder, type WorkspaceSettings } from '../../build/team/index.ts';
import { type AgentFile, commandTimeoutSeconds, meshUrl } from '../../llm/agent-file/agent-fields.ts';
import { checkAutoModel, resolveAutoModel } from '../../llm/agent-file/local-model.ts';
import { openChoice } from '../../llm/agent-file/open-llm.ts';
import { listModels, openSecrets, readAgentFile } from '../../llm/agent-file/read-agent-file.ts';
import { openMeshModel } from '../../llm/providers/mesh-model.ts';

/** Without a path, the agent is a programmer with `model: auto`. */
export function readBuilderFile(path: string | undefined, warn: (line: string) => void): AgentFile {
  const text = path === undefined ? 'can: Writes and tests software\nmodel: auto' : undefined;
  return readAgentFile(path ?? 'builder.yaml', text, warn);
}

/** `override` applies the flags of a command. @throws AmpError AMP-2107 without a sandbox, unless it is turned off */
export async function openWorkspace(
  { workspace }: AgentFile,
  path = '.',
  override = (settings: SandboxSettings) => settings,
): Promise<WorkspaceSettings> {
  const read = workspace?.read?.map((folder) =>
    resolve(dirname(path), folder.replace(/^~(?=\/)/, homedir())),
  );
  const sandbox = await openSandbox(override({ ...workspace, read }));
  return { sandbox, timeoutMs: (workspace?.timeout ?? commandTimeoutSeconds) * 1_000 };
}

/** For a command that has no agent's folder. @throws AmpError AMP-1501 if `auto` finds no LLM */
export async function openBuilder(
  agent: Agent,
  written: AgentFile,
  init: WorkspaceSettings & { path: string | undefined; callsAtOnce: number; onProblem(line: string): void },
): Promise<Builder> {
  const { path = '.', callsAtOnce, onProblem, sandbox, timeoutMs } = init;
  const file = await resolveAutoModel(written);
  const access = () => openAiAccessOf(agent);
  if (file !== written && file.model?.url === meshUrl) await checkAutoModel(access);
  const models = await Promise.all(
    listModels(file).map((model) =>
      model.url === meshUrl ? openMeshModel(model, access) : openChoice(model, openSecrets(path)),
    ),
  );
  const { can, instructions } = file;
  const budget = { ...file.budget, callsAtOnce };
  return createBuilder(agent, { can, instructions, models, budget, onProblem }, { sandbox, timeoutMs });
}
