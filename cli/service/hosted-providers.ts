/** `ampmesh add openai`, `add anthropic` and `add gemini`, which read the variables of each provider's own SDK. */
import { existsSync } from 'node:fs';
import { type HostedApi, hostedApiUrls } from '../../protocol/models/shared-models.ts';

interface HostedProvider {
  readonly api: HostedApi;
  /** The first one that is set is used. */
  readonly keyVariables: readonly string[];
  readonly urlVariable: string;
  /** The path that the value of `urlVariable` lacks. */
  readonly path: string;
}

export const hostedProviders: ReadonlyMap<string, HostedProvider> = new Map([
  ['openai', { api: 'openai', keyVariables: ['OPENAI_API_KEY'], urlVariable: 'OPENAI_BASE_URL', path: '' }],
  [
    'anthropic',
    { api: 'anthropic', keyVariables: ['ANTHROPIC_API_KEY'], urlVariable: 'ANTHROPIC_BASE_URL', path: '/v1' },
  ],
  [
    'gemini',
    {
      api: 'google',
      keyVariables: ['GEMINI_API_KEY', 'GOOGLE_API_KEY'],
      urlVariable: 'GOOGLE_GEMINI_BASE_URL',
      path: '/v1beta/openai',
    },
  ],
]);

const findKeyVariable = ({ keyVariables }: HostedProvider) => keyVariables.find((name) => process.env[name]);

/** The settings that a provider's name stands for, or `undefined` for any other word. */
export function readHostedProvider(name: string) {
  const provider = hostedProviders.get(name);
  if (provider === undefined) return undefined;

  const { api, keyVariables, urlVariable, path } = provider;
  const base = process.env[urlVariable]?.replace(/\/+$/, '') || hostedApiUrls[api];
  return {
    api,
    url: base.endsWith(path) ? base : `${base}${path}`,
    key: `env:${findKeyVariable(provider) ?? keyVariables[0]}`,
  };
}

/**
 * Names the command that uses a key of this shell. It contacts nobody.
 * @param meshToken programs that call the mesh have this in the same variables
 */
export function suggestProvider(meshToken: string | undefined): string | undefined {
  for (const [name, provider] of hostedProviders) {
    const variable = findKeyVariable(provider);
    if (variable === undefined || process.env[variable] === meshToken) continue;

    // Here, the command would share that folder.
    const where = existsSync(name) ? ` in a folder without "${name}"` : '';
    return `${variable} is set. To send questions and matching sources to that provider's LLM, run${where}: ampmesh add ${name}`;
  }
  return undefined;
}
