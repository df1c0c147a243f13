/** Checks an agent's definition, and marks it so that commands and the simulator find it among a file's exports. */
import * as z from 'zod';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { agentMark } from '../../../protocol/programs/study.ts';
import { lineFilterShape } from '../../../protocol/sources/index.ts';
import { traceLocation } from '../graph/shared-state.ts';
import { description } from '../skills/define-skill.ts';
import type { AgentDefinition } from '../types.ts';
import { aFunction, checkOptions, fail, spendingLimit } from './options.ts';
import { simulateAgents } from './simulate-agents.ts';

/** Nodes keep 64 capability records of an agent, and a skill has two. */
const skillsMax = 31;

const handlers = (kind: string) =>
  z.array(
    z.custom(
      (value) => kind in fieldsOf(value) && typeof fieldsOf(value).handler === 'function',
      `expected ${kind}.handle(function)`,
    ),
  );

const selector = z.string().min(1).max(1_000).optional();
const followerShape = {
  ...lineFilterShape,
  on: selector,
  owner: selector,
  path: selector,
  handle: aFunction,
};
const followerForm =
  "expected { name: { text: 'ERROR', handle } }, with a name of up to 48 letters, digits, _ and -";

export const shape = {
  name: z
    .string()
    .regex(/^[\p{L}\p{N}][\p{L}\p{N}._-]{0,55}$/u, 'expected up to 56 letters, digits, ".", "_" and "-"'),
  description: description.optional(),
  skills: handlers('skill').max(skillsMax).optional(),
  topics: handlers('topic').optional(),
  concurrency: z.int().min(1).max(10_000).optional(),
  budget: spendingLimit
    .extend({
      per: z.enum(['day', 'job', 'chain', 'ever']).optional(),
      callsAtOnce: z.int().positive().optional(),
    })
    .optional(),
  boundSelf: z.boolean().optional(),
  onStart: aFunction.optional(),
  onStop: aFunction.optional(),
  onBid: aFunction.optional(),
  onBallot: aFunction.optional(),
  onBroadcast: aFunction.optional(),
  onClaim: aFunction.optional(),
  onBelief: z.record(z.string().min(1).max(128), aFunction, 'expected { predicate: handler }').optional(),
  onFact: aFunction.optional(),
  onTrace: z.record(z.string().min(1), aFunction, "expected { 'prefix/': handler }").optional(),
  onRecord: z
    .record(z.string().regex(/^[\w-]{1,48}$/), z.looseObject({}, followerForm), followerForm)
    .optional(),
  runOnce: z.array(z.enum(['topics', 'onFact', 'onBelief', 'onTrace'])).optional(),
  onMessage: aFunction.optional(),
} satisfies Record<keyof AgentDefinition, z.ZodType>;

/**
 * Defines an agent. Export it, and run the file with `ampmesh agent dev`, in `testMesh` or in a scenario.
 * @throws AmpError AMP-1502 for an invalid or unknown option
 */
export function defineAgent(definition: AgentDefinition): AgentDefinition {
  checkOptions('defineAgent', definition, shape);
  for (const prefix of Object.keys(definition.onTrace ?? {})) {
    checkOptions('onTrace', { prefix }, { prefix: traceLocation });
  }
  for (const [name, follower] of Object.entries(definition.onRecord ?? {})) {
    checkOptions(`onRecord.${name}`, follower, followerShape);
  }
  const names = definition.skills?.map(({ skill }) => skill.name) ?? [];
  const twice = names.find((name, at) => names.indexOf(name) !== at);
  if (twice !== undefined) fail(`The agent ${definition.name} has two skills named ${twice}.`);

  const skills = definition.skills?.map(({ skill }) => skill) ?? [];
  const ofUsers = new Set(skills.flatMap(({ state, usersFrom }) => (usersFrom && state?.name) ?? []));
  const open = skills.find(({ state, usersFrom }) => state && !usersFrom && ofUsers.has(state.name));
  if (open !== undefined) {
    fail(`The skill ${open.name} needs \`usersFrom\`, because its state has the keys of users.`);
  }
  return Object.defineProperty({ ...definition }, agentMark, { value: simulateAgents });
}
