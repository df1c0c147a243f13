/** Builds the LLM requests of one run, so that each call above temperature 0 is a new sample that can be replayed. */
import { hash } from 'node:crypto';
import { idOf, type RecordedAnswer, type RecordedQuestion, readAnswers } from '../../analysis/recording.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { SimModelSettings } from './model-settings.ts';
import type { Asked } from './thread-channel.ts';

export interface SamplerInit {
  readonly models: Readonly<Record<string, SimModelSettings>>;
  /** The file of recorded responses. */
  readonly path: string;
  readonly seed: number;
}

export class Sampler {
  /** Whether two calls had the same sampling seed. Only recordings of earlier versions cause this. */
  hasSharedSamples = false;
  readonly #init: SamplerInit;
  /** How often each agent has made each request. */
  readonly #counts = new Map<string, number>();
  readonly #releasedSeeds = new Set<number | undefined>();
  #recorded: ReadonlyMap<string, RecordedAnswer> | undefined;

  constructor(init: SamplerInit) {
    this.#init = init;
  }

  /** The file is read once. The service supplies responses that are recorded later. */
  get recorded(): ReadonlyMap<string, RecordedAnswer> {
    this.#recorded ??= readAnswers(this.#init.path);
    return this.#recorded;
  }

  /** `default` also names a scenario's only LLM. @throws AmpError AMP-1907 if the scenario does not define the model */
  findModel(model: string): SimModelSettings {
    const { models } = this.#init;
    if (Object.hasOwn(models, model)) return models[model]!;
    const names = Object.keys(models);
    if (model === 'default' && names.length === 1) return models[names[0]!]!;
    const what = `An agent asked the LLM "${model}", but \`languageModels:\` in the scenario names ${names.join(', ') || 'none'}.`;
    throw new AmpError('AMP-1907', what, { model });
  }

  /** Builds an agent's next request. @throws AmpError AMP-1907 if the scenario does not define the model */
  prepare(agent: number, model: string, prompt: string, system = '', more?: RecordedQuestion['more']): Asked {
    const settings = this.findModel(model);
    const { name, temperature = 0 } = settings;
    const { seed } = this.#init;
    const plain = {
      model: name,
      temperature,
      ...(system !== '' && { system }),
      prompt,
      ...(more && Object.keys(more).length > 0 && { more }),
    };
    if (temperature === 0) return this.draw(settings, plain);
    // In a recording from before 0.3.0, all agents of a run share the run's seed.
    return (
      this.#findReleased(settings, { ...plain, seed }) ??
      this.draw(settings, { ...plain, seed: deriveSampleSeed(seed, agent) })
    );
  }

  /**
   * Gives a request a seed of its own, from its content and the number of its repetitions. Other calls therefore do not
   * change it.
   * @param request has the seed of its agent, or none if it is not sampled. Up to 0.5.0, it was recorded in this form.
   */
  draw(settings: SimModelSettings, request: RecordedQuestion): Asked {
    const { path } = this.#init;
    const id = idOf(request);
    if (request.seed === undefined) return { id, path, settings, question: request };
    const released = this.#findReleased(settings, request, id);
    if (released !== undefined) return released;
    const sample = (this.#counts.get(id) ?? 0) + 1;
    this.#counts.set(id, sample);
    const question = { ...request, seed: toSeed(`${id} ${sample}`), sample };
    return { id: idOf(question), path, settings, question };
  }

  #findReleased(
    settings: SimModelSettings,
    question: RecordedQuestion,
    id = idOf(question),
  ): Asked | undefined {
    if (!this.recorded.has(id)) return undefined;
    this.hasSharedSamples ||= this.#releasedSeeds.has(question.seed);
    this.#releasedSeeds.add(question.seed);
    return { id, path: this.#init.path, settings, question };
  }
}

/** Derives the seed of one agent in one run. */
export function deriveSampleSeed(runSeed: number, agent: number, requestSeed = 0): number {
  return toSeed(`${runSeed} ${agent} ${requestSeed}`);
}

/** The result has 31 bits, so it fits a server's signed 32-bit seed. */
function toSeed(text: string): number {
  return hash('sha256', text, 'buffer').readUInt32BE() >>> 1;
}
