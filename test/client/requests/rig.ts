/** Short forms for tests of requests in virtual time. Every LLM call takes a second and 100 tokens. */
import { vi } from 'vitest';
import type { SkillInit } from '../../../client/define/types.ts';
import { type AgentDefinition, AmpError, defineAgent, defineSkill } from '../../../client.ts';
import { type TestMesh, type TestMeshInit, testMesh } from '../../../testing/index.ts';

export const minute = 60_000;

export const pause = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms));
export const range = (length: number) => Array.from({ length }, (_, at) => at);

type Options = Partial<Omit<SkillInit, 'input' | 'output' | 'stream' | 'state'>>;

export const skill = (name: string, options: Options = {}) =>
  defineSkill({ name, description: `Can ${name} a trip`, llm: 'allow', ...options });

export const streamSkill = (name: string, options: Options = {}) =>
  defineSkill({ name, description: `Can ${name} a trip`, stream: true, ...options });

export const keyed = (name: string, options: Options = {}) =>
  defineSkill({
    name,
    description: `Can ${name} a trip`,
    llm: 'allow',
    state: { name, initial: { text: '', count: 0 } },
    ...options,
  });

type Handlers = NonNullable<AgentDefinition['skills']>;

export const agent = (
  name: string,
  skills: Handlers | Handlers[number] = [],
  options: Partial<AgentDefinition> = {},
) => defineAgent({ name, skills: [skills].flat(), ...options });

/** Resolves with the result, or with the code and the text of the error. */
export const outcome = <Value>(work: Promise<Value>) =>
  work.catch((error: unknown) => (error instanceof AmpError ? `${error.code} ${error.what}` : 'cancelled'));

/** A queue that starts each job in the context of the previous one, as p-queue, fastq and async do. */
export function openQueue() {
  const jobs: (() => Promise<void>)[] = [];

  async function drain(): Promise<void> {
    for (; jobs.length > 0; jobs.shift()) await jobs[0]!();
  }

  return <Value>(job: () => Promise<Value>) =>
    new Promise<Value>((resolve, reject) => {
      if (jobs.push(() => job().then(resolve, reject)) === 1) void drain();
    });
}

export interface Observed {
  /** The prompts that the provider has received. */
  readonly prompts: string[];
  readonly warnings: string[];
}

export async function inMesh(
  play: (mesh: TestMesh, observed: Observed) => Promise<unknown>,
  init: TestMeshInit = {},
): Promise<void> {
  const observed: Observed = { prompts: [], warnings: [] };
  const warn = vi.spyOn(console, 'warn').mockImplementation((text) => void observed.warnings.push(text));

  async function llm({ prompt }: { readonly prompt: string }) {
    observed.prompts.push(prompt);
    await pause(1_000);
    return { text: 'ok', tokens: 100 };
  }

  await testMesh({ llm, timeLimitMs: 1e9, ...init }, (mesh) => play(mesh, observed)).finally(() =>
    warn.mockRestore(),
  );
}
