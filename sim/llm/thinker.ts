/** The LLM access of one run. Responses are recorded, so that repeating the run gives the same result. */

import { hash } from 'node:crypto';
import { idOf, type RecordedAnswer, type RecordedQuestion, readAnswers } from '../../analysis/recording.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { SimModelSettings, UsedLlm, UsedResponses } from './model-settings.ts';
import { type Asked, ownLine, type ThinkingLine } from './thread-channel.ts';

export interface ThinkerInit {
  readonly models: Readonly<Record<string, SimModelSettings>>;
  /** The file of recorded responses. */
  readonly path: string;
  readonly seed: number;
  /** @default this thread's channel */
  readonly line?: ThinkingLine | undefined;
}

/** A pending LLM request. */
export interface SimThought {
  /** The id with which the agent matches the response to its request. */
  readonly request: string;
  /** Virtual time until the agent receives the response. */
  readonly answerMs: number;
  /** Waits for the model, in real time. @throws CallFailure when there is no answer */
  finish(): RecordedAnswer;
}

/** An LLM or tool call that failed. It ends the run, but it is not a fault of the agent's code. */
export class CallFailure extends Error {}

/** The model name under which tool calls are recorded. */
export const toolsModel = '(tools)';

const answerMsDefault = 2_000;

export class Thinker {
  readonly #init: ThinkerInit;
  readonly #line: ThinkingLine | undefined;
  readonly #asked = new Set<string>();
  readonly #used = new Set<string>();
  #recorded: ReadonlyMap<string, RecordedAnswer> | undefined;
  #count = 0;
  readonly #llms = new Map<string, UsedLlm>();
  readonly #states = new Map<string, UsedResponses['states'][string]>();
  /** The first agent that asked for each sample, by request id. */
  readonly #askers = new Map<string, number>();
  /** Whether two agents got the same sample. Only recordings of earlier versions cause this. */
  hasSharedSamples = false;

  constructor(init: ThinkerInit) {
    this.#init = init;
    this.#line = init.line ?? ownLine;
  }

  /** Ids of the responses that the run has used. */
  get used(): readonly string[] {
    return [...this.#used];
  }

  /** The LLMs that the run has called. */
  get llms(): readonly UsedLlm[] {
    return [...this.#llms.values()];
  }

  /** `undefined` if the run has used no LLM response. */
  get responses(): UsedResponses | undefined {
    if (this.#states.size === 0) return undefined;
    return { path: this.#init.path, states: Object.fromEntries(this.#states) };
  }

  /** @throws AmpError AMP-1907 if the scenario does not define the model */
  checkModel(model: string): void {
    if (!Object.hasOwn(this.#init.models, model)) throw unknownModel(model, this.#init.models);
  }

  /** Starts a call without waiting for it. @throws AmpError AMP-1907 if the scenario does not define the model */
  ask(agent: number, model: string, prompt: string, system?: string): SimThought {
    this.#recorded ??= readAnswers(this.#init.path);
    const asked = prepareQuestion({ ...this.#init, agent, recorded: this.#recorded }, model, prompt, system);
    if (asked.question.seed !== undefined) {
      if (!this.#askers.has(asked.id)) this.#askers.set(asked.id, agent);
      this.hasSharedSamples ||= this.#askers.get(asked.id) !== agent;
    }
    return this.#start(asked);
  }

  /** Starts a call for an agent of a team. */
  askAs(settings: SimModelSettings, question: RecordedQuestion): SimThought {
    return this.#start({ id: idOf(question), path: this.#init.path, settings, question });
  }

  #start(asked: Asked): SimThought {
    const { id, path, settings } = asked;
    const { name, answerMs = answerMsDefault } = settings;
    const { temperature } = asked.question;
    if (name !== toolsModel)
      this.#llms.set(`${name} ${temperature}`, { name, ...(temperature !== undefined && { temperature }) });
    // Read the file once. The service supplies answers that are recorded later.
    this.#recorded ??= readAnswers(path);
    const kept = this.#recorded.get(id);
    if (kept === undefined && !this.#asked.has(id)) {
      this.#asked.add(id);
      this.#line?.ask(asked);
    }
    return {
      request: `thought-${++this.#count}`,
      answerMs,
      finish: () => {
        this.#used.add(id);
        const answer = kept ?? this.#await(id, name);
        if (name !== toolsModel) this.#states.set(id, stateOf(answer));
        return answer;
      },
    };
  }

  #await(id: string, name: string): RecordedAnswer {
    if (this.#line === undefined) {
      const what = `${this.#init.path} has no recorded answer of the model ${name} to this prompt. Run \`ampmesh sim run\` to call the model and record the answer.`;
      throw new CallFailure(new AmpError('AMP-1507', what).message);
    }
    const answer = this.#line.await(id);
    // The failure text comes from another thread and already includes the error code and advice.
    if ('failure' in answer) throw new CallFailure(answer.failure);
    const { id: _, ...response } = answer;
    return response;
  }
}

/** A response that only calls tools has no text, but is not empty. */
function stateOf(
  answer: RecordedAnswer & { readonly calls?: readonly unknown[] },
): UsedResponses['states'][string] {
  const { text, calls = [], isCutOff } = answer;
  if (isCutOff === true) return 'cut-off';
  return text.trim() === '' && calls.length === 0 ? 'empty' : 'complete';
}

/** Derives the sampling seed of one agent in one run. It has 31 bits, so it fits a server's signed 32-bit seed. */
export function deriveSampleSeed(runSeed: number, agent: number, requestSeed = 0): number {
  return hash('sha256', `${runSeed} ${agent} ${requestSeed}`, 'buffer').readUInt32BE() >>> 1;
}

interface Asker extends Pick<ThinkerInit, 'models' | 'path' | 'seed'> {
  readonly agent: number;
  /** @default the contents of `path` */
  readonly recorded?: ReadonlyMap<string, RecordedAnswer>;
}

/**
 * Builds an agent's request. Above temperature 0, each agent gets its own sample.
 * @throws AmpError AMP-1907 if the scenario does not define the model
 */
export function prepareQuestion(
  { models, path, seed, agent, recorded = readAnswers(path) }: Asker,
  model: string,
  prompt: string,
  system = '',
): Asked {
  const settings = Object.hasOwn(models, model) ? models[model] : undefined;
  if (settings === undefined) throw unknownModel(model, models);
  const { name, temperature = 0 } = settings;
  const shared: RecordedQuestion = {
    model: name,
    temperature,
    ...(temperature > 0 ? { seed } : {}),
    ...(system === '' ? {} : { system }),
    prompt,
  };
  // Earlier versions recorded one sample for all agents of a run. Their recordings must replay unchanged.
  const isShared = temperature === 0 || recorded.has(idOf(shared));
  const question = isShared ? shared : { ...shared, seed: deriveSampleSeed(seed, agent) };
  return { id: idOf(question), path, settings, question };
}

function unknownModel(model: string, models: ThinkerInit['models']): AmpError {
  const known = Object.keys(models).join(', ') || 'none';
  const what = `An agent asked the LLM "${model}", but \`languageModels:\` in the scenario names ${known}.`;
  return new AmpError('AMP-1907', what, { model });
}
