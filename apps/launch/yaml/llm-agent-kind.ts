/** The kind of agent that a YAML file describes: one driven by an LLM. */

import { hash } from 'node:crypto';
import { existsSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import type { Agent } from '../../../client/connection/index.ts';
import { openAiAccessOf } from '../../../client/internal.ts';
import { createWordSimilarity } from '../../../node/internal.ts';
import { idempotentTag } from '../../../protocol/calls/index.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { privacyGuarantee } from '../../../protocol/privacy/index.ts';
import { openScratchTools } from '../../build/sandbox/index.ts';
import { createBuilder, joinBuilds } from '../../build/team/index.ts';
import { announceRecords } from '../../documents/host/announce-summary.ts';
import { checkConverters } from '../../documents/host/extract/run-tool.ts';
import { lastFileOf, pauseFileOf } from '../../host/agent-home.ts';
import type { AgentKind } from '../../host/agent-kind.ts';
import {
  type AgentTool,
  describeToolCapabilities,
  type ModelOption,
  pruneJournal,
  serveModel,
} from '../../llm/agent/index.ts';
import { meshUrl } from '../../llm/agent-file/agent-fields.ts';
import { openAuditLog } from '../../llm/agent-file/audit-log.ts';
import { checkAutoModel, resolveAutoModel } from '../../llm/agent-file/local-model.ts';
import { openChoice, readCredentials } from '../../llm/agent-file/open-llm.ts';
import { placeAgents } from '../../llm/agent-file/place-agents.ts';
import { listModels, openSecrets, readAgentFile, readSaved } from '../../llm/agent-file/read-agent-file.ts';
import { watchTrouble } from '../../llm/agent-file/watch-trouble.ts';
import { openMeshModel } from '../../llm/providers/mesh-model.ts';
import { findTrouble } from '../../llm/providers/open-model.ts';
import { openFileTools } from '../../llm/tools/file-tools.ts';
import { createMeshTools } from '../../llm/tools/mesh-operations.ts';
import { runInSandbox } from '../../llm/tools/sandbox.ts';
import { attachmentReader } from '../../sources/attachment-reader.ts';
import { checkFolder, serveFolder } from '../../sources/folder/serve-folder.ts';
import { editWithLlm, joinRepositorySearches } from '../../swarm/host/index.ts';
import { openWorkspace } from './open-builder.ts';

/** The similarity function's tables are large, so the agents of a process share them. */
let sharedSimilarity: ReturnType<typeof createWordSimilarity> | undefined;

/**
 * Check the file, and start the servers of its tools.
 * @throws AmpError AMP-1501 for a file that is wrong, AMP-2103 for a server that does not start
 */
export async function openModelKind(
  path: string,
  tell: (line: string) => void,
  text = readSaved(path, 'The agent’s file'),
): Promise<AgentKind> {
  const written = readAgentFile(path, text, tell);
  const file = await resolveAutoModel(written);
  const { name, can, requires = [], priority = 'normal' } = file;
  const warn = (line: string) => tell(`${name}: ${line}`);
  const knowledge = file.knowledge && {
    ...file.knowledge,
    converters: checkConverters(Object.entries(file.knowledge.converters ?? {})),
    folder: checkFolder(resolve(dirname(path), file.knowledge.folder)),
  };
  const secrets = openSecrets(path);
  const models: ((agent: Agent) => ModelOption)[] = [];
  const checks: (() => Promise<string | undefined>)[] = [];
  for (const choice of listModels(file)) {
    if (choice.url === meshUrl) {
      models.push((agent) => openMeshModel(choice, () => openAiAccessOf(agent)));
      continue;
    }
    const { key, headers } = readCredentials(choice, secrets);
    const model = await openChoice(choice, secrets);
    models.push(() => model);
    const check = () => findTrouble({ ...choice, headers }, key);
    checks.push(check);
    void check().then((trouble) => trouble !== undefined && warn(trouble));
    if (file.budget.cost !== undefined && model.hosted && model.price === undefined) {
      const what = `budget.cost cannot limit ${choice.name}, because it is hosted and has no price.`;
      const todo = 'Give it a `price`, such as { in: 0.15, out: 0.60 }, or limit `tokens` instead.';
      throw new AmpError('AMP-1502', what, {}, undefined, todo);
    }
  }
  const workspace = file.workspace && (await openWorkspace(file, path));
  const tools = await openFileTools(file.tools ?? [], { folder: dirname(path), secrets, warn });
  sharedSimilarity ??= createWordSimilarity();
  const similarity = sharedSimilarity;
  const resources = {
    models: listModels(file)
      .slice(0, 16)
      .map((model) => model.name.slice(0, 64)),
  };
  // The version changes with the file, which invalidates cached answers.
  const version = { name: hash('sha256', JSON.stringify(file)).slice(0, 12), trafficShare: 1 };
  return {
    name,
    capabilities: [
      {
        text: can,
        ...(file.examples && { examples: file.examples }),
        resources,
        version,
        guarantees: [privacyGuarantee],
        ...(file.idempotent && { tags: [idempotentTag] }),
      },
      ...describeToolCapabilities(tools.own),
    ],
    // Receive every broadcast; the agent decides whether to offer.
    threshold: 0,
    async place(nodes) {
      const placed = await placeAgents(file, nodes);
      if (file !== written && file.model?.url === meshUrl) {
        await checkAutoModel(() => ({ baseURL: `${placed[0]!.httpUrl}/v1`, apiKey: placed[0]!.token }));
      }
      return placed;
    },
    serve(seat) {
      const { agent, store, folder, note: onNote, warn: onProblem, onDrain } = seat;
      const shared = knowledge && serveFolder(seat, knowledge);
      if (shared === undefined) announceRecords(agent, store, []);
      writeFileSync(lastFileOf(folder), text, { mode: 0o600 });
      const log = openAuditLog(folder, agent, onProblem);
      seat.onExpiry?.((beforeMs) => {
        pruneJournal(store);
        return log.dropBefore(beforeMs);
      });
      const isPaused = () => existsSync(pauseFileOf(folder));
      if (isPaused()) onProblem(`is paused. To resume it, run: ampmesh agent resume ${agent.name}`);
      const borrow = tools.borrowFor(agent);
      const meshTools = createMeshTools(agent, file.mesh ?? []);
      const stopAnnouncing = tools.onChange(() => announceTools(agent, tools.own));
      const audit: typeof log.record = (entry, ...rest) => {
        if (entry.kind === 'model') agent.work.countLlmCall(entry);
        return log.record(entry, ...rest);
      };
      const common = {
        models: models.map((open) => open(agent)),
        priority,
        store,
        isPaused,
        onProblem,
        audit,
      };
      const { instructions, budget } = file;
      const builder = workspace && createBuilder(agent, { can, instructions, budget, ...common }, workspace);
      const leave = new AbortController();
      const member = {
        signal: leave.signal,
        workerCount: budget.callsAtOnce,
        note: onNote,
        warn: onProblem,
        isPaused,
      };
      const building =
        builder &&
        Promise.all([
          joinBuilds(agent, builder, member),
          joinRepositorySearches(agent, {
            ...member,
            workspace: builder,
            editors: Array(member.workerCount).fill(editWithLlm(builder)),
          }),
        ])
          .then(() => undefined)
          .finally(builder.stop);
      const scratch = workspace === undefined ? [] : openScratchTools(workspace.sandbox, workspace.timeoutMs);
      const stop = serveModel(agent, {
        ...file,
        ...common,
        isCallable: true,
        requires,
        documents: shared?.source,
        attachmentReader,
        sharedToolsScope: file.sharedTools === false ? undefined : 'open',
        similarity,
        onNote,
        tools: tools.own,
        findTools: async (signal) => [...meshTools, ...scratch, ...(await borrow(signal))],
        sandbox: file.code === true ? runInSandbox : undefined,
      });
      onDrain(async () => (isPaused() ? 'abandoned' : stop.drain()));
      const stopWatching = seat.onHealth && watchTrouble(checks, seat.onHealth);
      return async () => {
        stopWatching?.();
        stop();
        stopAnnouncing();
        leave.abort();
        await building;
        await shared?.stop();
        // Calls that end by the stop book what they used, before the store is closed.
        await new Promise((resolve) => setImmediate(resolve));
        await log.flush();
      };
    },
    close: tools.close,
  };
}

function announceTools(agent: Agent, tools: readonly AgentTool[]): void {
  const current = describeToolCapabilities(tools);
  for (const { capability = '' } of [...agent.capabilities]) {
    if (
      capability.startsWith('tools-') &&
      !current.some((announcement) => announcement.capability === capability)
    ) {
      agent.withdraw(capability);
    }
  }
  for (const announcement of current) agent.announce(announcement);
}
