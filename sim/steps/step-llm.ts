/**
 * Runs the async handlers of a stepped model, and their LLM calls. A call starts at once. Replies are handed over in the
 * order of the calls, so the order in which a server finishes them has no effect.
 */
import * as z from 'zod';
import { compileTrustedPattern, SchemaValidator } from '../../protocol/json-schema/index.ts';
import { toReplyType } from '../../protocol/models/reply-type.ts';
import type { LlmOptions, ZodLike } from '../../protocol/programs/study.ts';
import type { FreshModule } from '../behaviour/index.ts';
import type { Thinker } from '../llm/index.ts';
import { PromiseRunner } from '../programs/promise-runner.ts';

const optionsSchema = z
  .strictObject({
    model: z.string().default('default'),
    system: z.string().optional(),
    history: z.array(z.object({ role: z.enum(['user', 'assistant']), content: z.string() })).default([]),
    maxTokens: z.int().positive().optional(),
    choices: z
      .array(z.union([z.string(), z.number(), z.boolean()]))
      .min(1)
      .optional(),
    schema: z.custom<object>((value) => Object(value) === value, 'expected a zod or JSON schema').optional(),
    agent: z.unknown().optional(),
  })
  .refine(({ choices, schema }) => !(choices && schema), 'Give `choices` or `schema`, not both');

/** The samples that are drawn for a typed reply. At temperature 0 there is only one. */
const attemptsMax = 3;

/** Ends an exchange that never stops. Repeated calls at temperature 0 do not count towards `callsMax`. */
const runCallsMax = 1_000_000;

function refuseUnawaited(): never {
  throw new TypeError('The result of `llm` was used without `await`. Write `await context.llm(…)`');
}

function toZodLike(schema: object): ZodLike<unknown> {
  if ('safeParse' in schema) return schema as ZodLike<unknown>;

  // The copy leaves the model's realm.
  const json: object = JSON.parse(JSON.stringify(schema));
  const validator = new SchemaValidator(json, { what: '`llm`', compilePattern: compileTrustedPattern });
  return {
    safeParse: (data) => ({ success: validator.check(data) === undefined, data }),
    toJSONSchema: () => json,
  };
}

interface Waiting {
  readonly agent: number;
  /** Waits for the reply in real time, and settles the agent's promise or asks again. */
  resume(): void;
}

export class StepLlm {
  readonly #module: FreshModule;
  readonly #thinker: Thinker;
  readonly #isAlive: (agent: number) => boolean;
  readonly #promises: PromiseRunner;
  /** The calls in their order. Those before {@link #next} are done. */
  #waiting: Waiting[] = [];
  #next = 0;
  #callCount = 0;
  /** The handlers that have not finished. */
  readonly #open = new Set<{ readonly agent: number; readonly handler: string }>();
  #isRunning = false;

  constructor(module: FreshModule, thinker: Thinker, isAlive: (agent: number) => boolean) {
    this.#isAlive = isAlive;
    this.#module = module;
    this.#thinker = thinker;
    this.#promises = new PromiseRunner(module);
  }

  /** Runs a handler until it waits for an LLM. `then` is called once it has finished. */
  run(agent: number, handler: string, call: () => unknown, then?: () => void): void {
    const start = (): void => {
      const answer = call();
      if (!(answer instanceof this.#promises.Promise)) return then?.();
      const open = { agent, handler };
      this.#open.add(open);
      const finish = (): void => {
        this.#open.delete(open);
        then?.();
      };
      void answer.then(this.#promises.adopt(finish));
    };
    // `born` and `advance` can run inside another handler.
    if (this.#isRunning) start();
    else this.#enter(agent, start);
  }

  /** @param speaker the agent in the transcript. `agent` is the one whose handler continues. */
  ask(agent: number, speaker: number, prompt: string, given: LlmOptions = {}): Promise<unknown> {
    if (typeof prompt !== 'string') throw new TypeError('`llm` needs a text as its first argument');
    const read = optionsSchema.safeParse(given);
    if (!read.success) {
      throw new TypeError(
        `The options of \`llm\` are invalid: ${z.prettifyError(read.error).replaceAll(/\s+/g, ' ')}`,
      );
    }
    const { model, system, history, maxTokens, choices, schema } = read.data;
    const type = toReplyType({ choices, schema: schema && toZodLike(schema) });
    const more = {
      ...(history.length > 0 && { history: history.map(({ role, content }) => ({ role, text: content })) }),
      ...(maxTokens !== undefined && { answerTokensMax: maxTokens }),
      ...(type && { schema: type.schema }),
    };
    const { promise, resolve, reject } = this.#promises.Promise.withResolvers<unknown>();
    // Created now, so that its stack has the line of the call.
    const invalid = type && new this.#module.global.Error('');
    // An agent that has removed itself may still finish its turn.
    const wasAlive = this.#isAlive(agent);
    const attempt = (left: number): void => {
      if (++this.#callCount > runCallsMax) {
        throw new RangeError(`A run can make ${runCallsMax} LLM calls. Check for replies that never end`);
      }
      const thought = this.#thinker.ask(speaker, model, prompt, system, more);
      const resume = (): void => {
        const { text, isCutOff } = thought.finish();
        if (wasAlive && !this.#isAlive(agent)) return this.#endTurn(agent);
        if (type === undefined) return resolve(text);
        const parsed = type.parse(text);
        thought.annotate({
          isValid: parsed !== undefined,
          ...(parsed && { value: structuredClone(parsed.value) }),
        });
        if (parsed !== undefined) return resolve(parsed.value);
        if (left > 1 && thought.isSampled) return attempt(left - 1);
        const why = isCutOff ? 'was cut off at the token limit' : 'does not fit its type';
        invalid.message = `The LLM's reply ${why}: ${JSON.stringify(text.slice(0, 200))}. To continue without it, add \`.catch(() => fallback)\` to the call`;
        reject(invalid);
      };
      this.#waiting.push({ agent, resume });
    };
    attempt(attemptsMax);
    return Object.assign(promise, { [Symbol.toPrimitive]: refuseUnawaited, toJSON: refuseUnawaited });
  }

  /**
   * Hands over all replies, including those to the calls that follow from them.
   * @param onResume called before an agent continues, and `onPause` after it
   * @throws AmpError AMP-1907 if a handler fails or can never finish
   */
  settle(onResume: (agent: number) => void, onPause: () => void): void {
    while (this.#next < this.#waiting.length) {
      const { agent, resume } = this.#waiting[this.#next++]!;
      onResume(agent);
      this.#enter(agent, resume);
      onPause();
    }
    this.#waiting = [];
    this.#next = 0;
    for (const { agent, handler } of this.#open) {
      this.#module.fail(agent, new Error(`\`${handler}\` waits for a promise that no LLM reply settles`));
    }
  }

  /** The handlers of an agent that was removed while it waited never continue. */
  #endTurn(agent: number): void {
    for (const open of this.#open) if (open.agent === agent) this.#open.delete(open);
  }

  #enter(agent: number, call: () => void): void {
    this.#isRunning = true;
    this.#promises.run(agent, call);
    this.#isRunning = false;
  }
}
