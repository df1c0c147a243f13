/** Calls the language models that a scenario names, as agents with a file of their own call theirs. */

import { openModel } from '../../agents/providers/open-model.ts';
import { readModelKey } from '../../agents/yaml/read-agent-file.ts';
import type { Model } from '../../client/llm/index.ts';
import type { CallModel } from '../../sim/llm/index.ts';

/** The same defaults as in an agent file. */
const silence = 120;
const window = 8_192;

/** @param scenario names the file where a key is missing, and where paths to keys begin */
export function createModelCaller(scenario: string): CallModel {
  const opened = new Map<string, Promise<Model>>();
  return async ({ url, name, key }, { temperature, seed, system = '', prompt }) => {
    const sampling = { temperature, ...(seed === undefined ? {} : { seed }) };
    const named = JSON.stringify({ url, name, key, sampling });
    const choice = { url, name, key, silence, window };
    const model = opened.get(named) ?? openModel(choice, readModelKey(choice, scenario), sampling);
    opened.set(named, model);
    return (await model)({ system, prompt, signal: new AbortController().signal });
  };
}
