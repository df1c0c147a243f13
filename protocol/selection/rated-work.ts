/** The ratings that users' agents give to the parts of a coalition and to the ballots of a vote. */
import * as z from 'zod';
import { optionsMax } from '../decisions/records.ts';
import * as f from '../message-fields.ts';

/** Among the `guarantees` of a skill, before the version of its code. The field `version` would split searches. */
export const versionMark = 'amp/code:';

/** The `source` of their team records. */
export const ratedSource = 'task-rating';

/** A team record has no more members. */
export const ratedVotersMax = 31;
/** The ratings in one message. The node signs a record for each. */
export const ratingsPerMessageMax = 50;
/** The start of a goal or a question that tells its subject. */
export const subjectCharsMax = 256;

export const recordNameForm = z
  .string()
  .regex(/^[a-z][\w-]{0,39}$/i, 'expected up to 40 letters, digits, "_" and "-"');

/** The subject of a rating. Each skill, and each `record` of votes, has grades of its own. */
export interface RatedTask {
  readonly kind: 'skill' | 'vote';
  readonly name: string;
  /** The empty text for the default one. */
  readonly environment: string;
}

export const ratedWorkFields = {
  kind: z.enum(['skill', 'vote']),
  /** The skill, or the vote's `record`. */
  name: z.string().regex(/^[a-z][\w-]{0,47}$/i),
  /** The goal or the question. It stays on the node. */
  subject: z.string().max(subjectCharsMax),
  ratings: z
    .array(
      z.object({
        /** The id of the part or the vote. A later rating of the same task replaces this rating. */
        task: f.messageId,
        members: z
          .array(
            z.object({
              agent: f.did,
              score: f.share,
              version: f.name.optional(),
              /** In a vote: the position of its choice among the options. */
              answer: z.int().min(0).max(optionsMax).optional(),
            }),
          )
          .max(ratedVotersMax),
      }),
    )
    .max(ratingsPerMessageMax),
};
export type RatedWork = z.infer<z.ZodObject<typeof ratedWorkFields>>;

/** The skill of a part for agents without skills. Its name holds a digest of the part's description. */
const describedSkill = /^task-[0-9a-f]{8}$/;

/** The `task` of its team records, such as `skill:draft~staging`. */
export function writeRatedTask({ kind, name, environment }: RatedTask): string {
  const shared = kind === 'skill' && describedSkill.test(name) ? 'described-tasks' : name;
  const qualified = environment === '' ? shared : `${shared}~${environment}`;
  return `${kind}:${qualified}`;
}

/** Returns `undefined` for any other task, such as one of `ask`. */
export function readRatedTask(task = ''): RatedTask | undefined {
  const [, kind, name, environment = ''] = /^(skill|vote):([\w-]+)(?:~([a-z0-9-]+))?$/.exec(task) ?? [];
  return name === undefined ? undefined : { kind: kind as RatedTask['kind'], name, environment };
}

/** How often one agent's rated results in a skill, or its rated ballots, were right. */
export interface SkillRecord extends RatedTask {
  /** The agent's lasting identity, or else its DID. */
  readonly agent: string;
  /** Absent if this node does not know the agent. */
  readonly agentName?: string | undefined;
  /** The estimated share of right results. It starts at 0.5. */
  readonly quality: number;
  readonly ratingCount: number;
}
