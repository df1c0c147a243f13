/** Makes the real LLM and tool calls of a simulation, in the same way as agents on real nodes. */
import { dirname } from 'node:path';
import type { RecordedAnswer, RecordedQuestion } from '../../analysis/recording.ts';
import { errorTextOf } from '../../apps/jobs/job/index.ts';
import type { ModelOption } from '../../apps/llm/agent/index.ts';
import { meshUrl } from '../../apps/llm/agent-file/agent-fields.ts';
import { findLocalAccess } from '../../apps/llm/agent-file/local-model.ts';
import { listModels, openSecrets, readAgentFile } from '../../apps/llm/agent-file/read-agent-file.ts';
import { lookUpModel } from '../../apps/llm/providers/catalogue.ts';
import { openMeshModel } from '../../apps/llm/providers/mesh-model.ts';
import { openModel } from '../../apps/llm/providers/open-model.ts';
import { openFileTools } from '../../apps/llm/tools/file-tools.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';
import { meshModelPrefix } from '../../protocol/models/shared-models.ts';
import { type CallModel, type SimModelSettings, toolsModel } from '../../sim/llm/index.ts';
import { note, progress } from '../terminal/screen.ts';

type OpenedModel = Pick<ModelOption, 'call' | 'price'>;

/** The same defaults as in an agent file. */
const defaults = { silence: 120, window: 8_192 };

const scenarioAdvice =
  'The server must be running, and must stream its replies (`stream: true`). Check `url`, `name` and `key` under `languageModels` in the scenario.';

/**
 * @param scenario the file that errors about keys name, and from which paths to keys start
 * @param slowMs the wait after which a note names the server, once
 */
export function createModelCaller(scenario: string, slowMs = 30_000): CallModel {
  const slowServers = new Set<string>();
  const models = new Map<string, Promise<OpenedModel>>();
  const toolboxes = new Map<string, ReturnType<typeof openFileTools>>();
  const { signal } = new AbortController();

  async function open({ url, name, key, agentFile }: SimModelSettings): Promise<OpenedModel> {
    if (url === undefined) {
      return openMeshModel(
        { url: meshUrl, name: name.slice(meshModelPrefix.length), ...defaults },
        findLocalAccess,
      );
    }
    const secrets = openSecrets(agentFile ?? scenario);
    if (agentFile === undefined) {
      return {
        call: await openModel({ url, name, ...defaults }, secrets.read(key)),
        ...(await lookUpModel(url, name)),
      };
    }
    const choice = listModels(readAgentFile(agentFile)).find(
      (model) => model.url === url && model.name === name,
    )!;
    const headers = Object.entries(choice.headers ?? {}).map(([header, value]) => [
      header,
      secrets.read(value) ?? value,
    ]);
    return {
      call: await openModel({ ...choice, headers: Object.fromEntries(headers) }, secrets.read(choice.key)),
    };
  }

  /** Lists the file's tools, or calls one. A tool's failure is a result, as on a real node. */
  async function useTools(path: string, { prompt, more }: RecordedQuestion): Promise<RecordedAnswer> {
    const init = { folder: dirname(path), secrets: openSecrets(path), warn: () => undefined };
    if (!toolboxes.has(path)) toolboxes.set(path, openFileTools(readAgentFile(path).tools ?? [], init));
    const { own } = await toolboxes.get(path)!;
    const tool = own.find(({ name }) => name === more?.tool);
    if (tool === undefined) return { text: JSON.stringify(own), tokenCount: 0 };
    const use = { key: prompt, callContext: { signal } } as Parameters<typeof tool.run>[1];
    const run = async () => tool.run(JSON.parse(prompt), use);
    const result = await run().catch((error: unknown) => ({ text: errorTextOf(error), isError: true }));
    return { text: JSON.stringify(result), tokenCount: 0 };
  }

  function noteSlow({ name, url = 'the mesh' }: SimModelSettings): void {
    const server = `${name} at ${url}`;
    if (slowServers.has(server)) return;
    slowServers.add(server);
    progress('');
    note(
      `A call to the model ${server} has waited ${slowMs / 1_000} s. The server is slow or hangs. Still waiting.`,
    );
  }

  const call: CallModel = async (settings, question) => {
    const { temperature, seed, system = '', prompt, more } = question;
    if (settings.agentFile !== undefined && question.model === toolsModel) {
      return useTools(settings.agentFile, question);
    }
    const named = JSON.stringify(settings);
    if (!models.has(named)) models.set(named, open(settings));
    const sampling = {
      ...(temperature !== undefined && { temperature }),
      ...(seed !== undefined && { seed }),
    };
    const timer = setTimeout(noteSlow, slowMs, settings);
    try {
      const model = await models.get(named)!;
      const answer = await model.call({ ...more, ...sampling, system, prompt, signal });
      return { ...answer, ...(model.price && { price: model.price }) };
    } catch (error) {
      const isOfScenario = settings.url !== undefined && settings.agentFile === undefined;
      const isModelFailure = isOfScenario && isErrorNamed(error, 'model-failed');
      if (!isModelFailure) throw error;
      // Only agent files have the fields `silence` and `timeout`.
      const what = error.what.replace(/ \(field `\w+`\)/, '');
      throw new AmpError(error.code, what, error.facts, undefined, scenarioAdvice);
    } finally {
      clearTimeout(timer);
    }
  };
  call.close = async () => {
    const opened = await Promise.allSettled(toolboxes.values());
    toolboxes.clear();
    await Promise.all(
      opened.map((outcome) => (outcome.status === 'fulfilled' ? outcome.value.close() : undefined)),
    );
  };
  return call;
}
