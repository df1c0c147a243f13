/**
 * The options of a request that every interface accepts. Interfaces parse them with `askOptions` and pass them on with
 * `pickAskOptions`, so an option that is added here reaches the job from all of them.
 */
import * as z from 'zod';
import { AmpError } from '../errors.ts';
import { selectorCharsMax } from '../machines/index.ts';
import { teamSizeMax } from './messages.ts';

const limit = z.number().min(0).exactOptional();
const voteRule = `The number of voters must be a whole number from 2 to ${teamSizeMax}, or "auto".`;

export const askOptions = {
  /**
   * This many LLM agents answer independently, and vote. With `auto`, each is weighted by its record, and further ones
   * are asked only while they could change the answer.
   */
  vote: z
    .union([z.int().min(2).max(teamSizeMax), z.literal('auto')])
    .optional()
    .describe('Agents that answer independently and vote'),
  /** With `vote`: the labels from which each voter must choose. */
  options: z.array(z.string()).readonly().optional().describe('Labels to vote on'),
  /** The time window for logs and other records, as `readWindow` takes it. */
  since: z.string().max(64).optional().describe('Start of the time window for logs: ISO time, or 30m'),
  until: z.string().max(64).optional(),
  /** Only the sources of these machines are used: names, patterns, labels or a cluster. */
  on: z.string().min(1).max(selectorCharsMax).optional().describe('Machines, as in web* or role=db'),
  /** The people and groups whose agents, folders and models may get the question. The job is then private. */
  audience: z.array(z.string()).readonly().optional(),
  /** The LLM budget of the whole job, across all agents. */
  budget: z.strictObject({ tokens: limit, cost: limit, calls: limit }).exactOptional(),
};

export type AskOptions = Readonly<z.infer<z.ZodObject<typeof askOptions>>>;

/** Returns the options that are set in `source`, without its other fields. */
export function pickAskOptions(source: AskOptions): AskOptions {
  return Object.fromEntries(
    Object.entries(source).filter(([name, value]) => Object.hasOwn(askOptions, name) && value !== undefined),
  );
}

/** Reads `vote` from a flag, a chat command or a model name. @throws AmpError AMP-1502 */
export function parseVote(text: string): NonNullable<AskOptions['vote']> {
  const { data } = askOptions.vote.safeParse(Number.isNaN(Number(text)) ? text : Number(text));
  if (data === undefined) throw new AmpError('AMP-1502', voteRule);
  return data;
}
