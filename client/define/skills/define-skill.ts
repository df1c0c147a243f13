/** Skills and topics: the typed contracts that agents share. */

import * as z from 'zod';
import { qualify } from '../../../protocol/identity/environment.ts';
import { isOwnTopic } from '../../../protocol/own-marks.ts';
import { aFunction, checkOptions, fail } from '../agent/options.ts';
import type { Skill, SkillInit, Topic, TopicHandler } from '../types.ts';
import { checkSchema, type Schema } from './schema.ts';

/** Leaves room for a skill's name and a part's key in the 1,000 characters of a label. */
export const description = z.string().trim().min(1).max(500);

const name = z.string().regex(/^[a-z][\w-]{0,47}$/i, 'expected up to 48 letters, digits, "_" and "-"');
const handlerShape = {
  concurrency: z.int().min(1).max(10_000).optional(),
  queue: z.int().min(0).optional(),
  audience: z.array(z.string().min(1)).min(1).optional(),
  usersFrom: z.array(z.string().min(1).max(58)).min(1).max(8).optional(),
  approvers: z.array(z.string().min(1).max(200)).min(1).max(64).optional(),
  llm: z.enum(['approve', 'allow', 'hide', 'named']).optional(),
  replay: z.enum(['strict', 'warn']).optional(),
  space: z.boolean().optional(),
};
export const skillShape = {
  name,
  description,
  input: z.unknown().optional(),
  output: z.unknown().optional(),
  stream: z.boolean().optional(),
  readOnly: z.boolean().optional(),
  idempotent: z.boolean().optional(),
  errors: z.array(aFunction, 'expected a list of error classes').optional(),
  state: z
    .strictObject({
      name,
      initial: z.looseObject({}).optional(),
      version: z.int().min(1).optional(),
      migrate: aFunction.optional(),
    })
    .optional(),
  live: z.boolean().optional(),
  bidsSeeInput: z.boolean().optional(),
  ...handlerShape,
};
const partShape = { key: z.string() };

/**
 * Declares a skill. An agent implements it with `skill.handle(…)`, and others use it with `self.call(skill, input)`.
 * Inputs and outputs are checked on both sides.
 * @throws AmpError AMP-1502 for an invalid or unknown option
 */
export function defineSkill<
  In extends Schema | undefined = undefined,
  Out extends Schema | undefined = undefined,
  const Streams extends boolean = false,
  State = unknown,
>(init: SkillInit<In, Out, Streams, State>): Skill<In, Out, Streams, State> {
  checkOptions('defineSkill', init, skillShape);
  if (init.state?.migrate !== undefined && (init.state.version ?? 1) === 1) {
    fail(`The state ${init.state.name} has \`migrate\`, so it needs a \`version\` of 2 or more.`);
  }
  checkSchema(`The input of the skill ${init.name}`, init.input, true);
  checkSchema(`The output of the skill ${init.name}`, init.output, true);
  return {
    ...init,
    handle(handler, own = {}) {
      checkOptions('handle', own, handlerShape);
      if ((own.replay ?? init.replay) !== undefined && init.state === undefined) {
        fail(
          `The skill ${init.name} takes no \`replay\`, because only a skill with \`state\` records steps.`,
        );
      }
      if (/GeneratorFunction/.test(Object.prototype.toString.call(handler)) && init.stream !== true) {
        fail(`The handler of ${init.name} yields, so the skill needs \`stream: true\`.`);
      }
      return { skill: { ...init, ...own }, handler: handler as never };
    },
    with(input, own) {
      // `map(skill.with)` passes an index.
      if (typeof own !== 'object') return { skill: init, input };
      checkOptions('with', own, partShape);
      return { skill: init, input, stateKey: own.key };
    },
  };
}

export const isIdempotent = ({ idempotent, readOnly }: SkillInit) => idempotent ?? readOnly ?? false;
export const llmRuleOf = ({ llm, readOnly }: SkillInit) =>
  llm === 'named' ? 'approve' : (llm ?? (readOnly ? 'allow' : 'approve'));
/** Whether a question that only resembles the description may run the skill. */
export const takesQuestions = (skill: SkillInit) =>
  skill.llm === 'hide' ? skill.readOnly === true : llmRuleOf(skill) === 'allow';
export const mustBeNamed = ({ llm }: SkillInit) => llm === 'named';

/** Declares a topic for publish/subscribe. Without a schema, its messages are text. @throws AmpError AMP-1502 */
export function defineTopic<S extends Schema | undefined = undefined>(name: string, schema?: S): Topic<S> {
  if (!isOwnTopic(name)) fail('defineTopic takes a name such as "builds/web", and then a schema.');
  checkSchema(`The schema of the topic ${name}`, schema);
  return {
    name,
    schema: schema as S,
    handle: (handler, onGap): TopicHandler => {
      if (onGap !== undefined && typeof onGap !== 'function') {
        fail('`handle` takes a function for gaps after the handler.');
      }
      return { topic: { name, schema }, handler, ...(onGap && { onGap }) };
    },
  };
}

/** The tag of a skill's capability. A call's label ends with it in brackets to ask for exactly this skill. */
export const tagOf = (name: string, environment = '') => `skill:${qualify('skill', name, environment)}`;

/** The name of the skill that a label asks for, if it is more than a description. */
export function readLabel(label: string): string | undefined {
  return /\[skill:([\w-]+)\]$/.exec(label)?.[1];
}

/** The tag of a skill that has an audience, so that callers show their credential. */
export const audienceTag = 'amp/audience';

/** The tag of a skill that must be named, so that callers do not choose it by meaning. */
export const namedTag = 'amp/named';
