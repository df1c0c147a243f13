/** The scenario keys of a team that answers questions, and the members that they describe. */

import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type AgentFile, autoModel, secretForm } from '../../apps/llm/agent-file/agent-fields.ts';
import { readAgentFile } from '../../apps/llm/agent-file/read-agent-file.ts';
import { AmpError } from '../../protocol/errors.ts';
import { teamSizeMax } from '../../protocol/job/messages.ts';
import { decodeSavedText } from '../../protocol/text/index.ts';
import { type Field, integer, number, optional, required, share, text } from '../scenario/shape.ts';

/**
 * `wrong` gives wrong answers, and `collude` the same wrong answer as its kind. `sleeper` is honest for the first half of
 * the questions. `boast` also claims every subject, at no price. `silent` bids, but never answers.
 */
const lieKinds = ['wrong', 'collude', 'sleeper', 'boast', 'silent'] as const;

/** The subjects of synthetic questions. */
export const subjects =
  'astronomy law cooking medicine music finance geology football grammar farming chemistry painting'.split(
    ' ',
  );

export interface AgentGroup {
  /** An LLM agent's YAML file. */
  readonly file?: string;
  /** A JSON list with a recorded reply to each case. */
  readonly replies?: string;
  /** A synthetic agent's probability of a right answer. */
  readonly accuracy?: number;
  /** Each agent announces one subject, in which this replaces `accuracy`. */
  readonly expertise?: number;
  /** The correlation between the errors of two equal synthetic agents. @default 0 */
  readonly correlation?: number;
  readonly lies?: (typeof lieKinds)[number];
  /** These three describe an agent without a file. */
  readonly name?: string;
  readonly can?: string;
  /** The cost of one answer. @default 1 */
  readonly price?: number;
  /** Whether an agent moves to another node while its own is down. @default true */
  readonly failover?: boolean;
  /** Instead of `count`: a share of `teamSize`. */
  readonly share?: number;
  /** @default 1, or an equal share of the places that `teamSize` leaves */
  readonly count?: number;
  /** Which of a case's facts each agent knows. @default 'split' */
  readonly facts?: 'split' | 'all' | 'none';
  /** Makes the agents lie: this text replaces every LLM response except structured output. */
  readonly says?: string;
}

export type TeamScenario = {
  readonly agents?: readonly AgentGroup[];
  readonly teamSize?: number;
  readonly cases?: string | { readonly count: number; readonly subjects?: number };
  readonly ask?: {
    /** The number of voters. 0 and 1 mean no vote. */
    readonly vote?: number | 'auto';
    /** The share of the questions that get that vote. @default 1 */
    readonly voteShare?: number;
    /** The share of the answers that the user rates. @default 0 */
    readonly rateShare?: number;
    /** The share of the questions that repeat an earlier one. @default 0 */
    readonly repeatShare?: number;
    /** Whether answers are shared in the knowledge graph and reused, as with `ask --share`. */
    readonly share?: boolean;
    readonly shuffle?: boolean;
    /** The time between an answer and the next question. @default 1,000 */
    readonly pauseMs?: number;
    readonly limit?: number;
    readonly append?: string;
    readonly deadlineMs?: number;
    /** Virtual duration of an LLM or tool call. @default 2,000 */
    readonly callMs?: number | 'recorded';
    readonly callsAtOnce?: number;
    readonly callsMax?: number;
  };
};

export interface Member extends Omit<AgentGroup, 'file' | 'count' | 'share'> {
  readonly hasLlm: boolean;
  /** The subject of its `expertise`. */
  readonly subject?: string | undefined;
  readonly name: string;
  /** The path of its file, or a key for its group. */
  readonly path: string;
  readonly file: AgentFile;
}

const agentsMax = 20_000;

/** The program that runs a team. It ships as TypeScript, because the simulator bundles it for each experiment. */
export const teamProgram = fileURLToPath(new URL('./team-program.ts', import.meta.url));

export const teamKeys: Readonly<Record<string, Field>> = {
  agents: {
    ...optional({
      type: 'list',
      of: {
        type: 'map',
        keys: {
          file: optional(text),
          replies: optional(text),
          accuracy: optional(share),
          expertise: optional(share),
          correlation: optional(share),
          lies: optional({ type: 'text', oneOf: lieKinds }),
          name: optional({ type: 'text', pattern: /^[a-z0-9][a-z0-9-]{0,39}$/, example: 'weak' }),
          can: optional(text),
          price: optional(number(0)),
          failover: optional({ type: 'boolean' }),
          share: optional(share),
          count: optional(integer(0, agentsMax)),
          facts: optional({ type: 'text', oneOf: ['split', 'all', 'none'] }),
          says: optional(text),
        },
      },
    }),
    note: 'instead of a behaviour: groups of agents, such as `[{ file: writer.yaml, count: 3 }, { accuracy: 0.6 }]`',
  },
  teamSize: {
    ...optional(integer(1, agentsMax)),
    note: 'the total number of agents; the entries of `agents` that have no `count` share the remainder',
  },
  cases: {
    ...optional({
      type: 'either',
      of: [
        text,
        {
          type: 'map',
          keys: { count: required(integer(1, 100_000)), subjects: optional(integer(1, subjects.length)) },
        },
      ],
    }),
    note: 'questions with known answers, as for `ampmesh eval`, or synthetic ones: `{ count: 100 }`',
  },
  ask: {
    ...optional({
      type: 'map',
      keys: {
        vote: optional({ type: 'either', of: [integer(0, teamSizeMax), { type: 'text', oneOf: ['auto'] }] }),
        voteShare: optional(share),
        rateShare: optional(share),
        repeatShare: optional(share),
        share: optional({ type: 'boolean' }),
        shuffle: optional({ type: 'boolean' }),
        pauseMs: optional(number(1)),
        limit: optional(integer(1)),
        append: optional(text),
        deadlineMs: optional(integer(1_000)),
        callMs: optional({ type: 'either', of: [number(1), { type: 'text', oneOf: ['recorded'] }] }),
        callsAtOnce: optional(integer(1, 1_000)),
        callsMax: optional(integer(0)),
      },
    }),
    note: 'how the team is asked the questions, such as by a vote or with a deadline',
  },
};

export type ReadFile = (path: string) => Uint8Array;

/** @throws AmpError AMP-1501 for an invalid agent file, AMP-1903 for a team that cannot be simulated */
export function listMembers(
  { agents: groups = [], teamSize }: TeamScenario,
  readFile: ReadFile,
): readonly Member[] {
  const agents = groups.map((group, at): AgentGroup => {
    const problem = findProblem(group, teamSize);
    if (problem !== undefined) throw new AmpError('AMP-1903', `Entry ${at + 1} of \`agents\` ${problem}.`);
    return group.share === undefined ? group : { ...group, count: Math.round(group.share * teamSize!) };
  });
  const open = agents.filter(({ count }) => count === undefined);
  const fixed = agents.reduce((sum, { count = 0 }) => sum + count, 0);
  const left = teamSize === undefined ? open.length : teamSize - fixed;
  if (left < 0 || (left > 0 && open.length === 0)) {
    throw new AmpError(
      'AMP-1903',
      `The counts under \`agents\` add up to ${fixed}, but \`teamSize\` is ${teamSize}.`,
    );
  }
  const members = agents.flatMap((group, at) => {
    const { file: path, count = Math.ceil((left - open.indexOf(group)) / open.length), ...rest } = group;
    if (path === undefined) {
      return Array.from({ length: count }, () => ({
        ...rest,
        path: `#${at}`,
        file: describeScripted(group),
        hasLlm: false,
      }));
    }
    const file = readAgentFile(path, decodeSavedText(readFile(path)));
    const unsupported = findUnsupported(file);
    if (unsupported !== undefined) {
      throw new AmpError('AMP-1903', `${path}: a simulated agent cannot use ${unsupported}.`);
    }
    return Array.from({ length: count }, () => ({ ...rest, path, file, hasLlm: true }));
  });
  if (members.length === 0) throw new AmpError('AMP-1903', 'The team has no agents.');
  return members.map((member, at) => ({ ...member, name: `${member.file.name}-${at + 1}` }));
}

/**
 * Returns the settings of the members' files by path, for results that get published. Headers, environment variables and
 * the arguments of MCP servers may contain credentials, so they are hidden unless they only name a secret.
 */
export function describeAgentFiles(members: readonly Member[]): Record<string, unknown> {
  const hide = (value: string) => (secretForm.test(value) ? value : '***');
  const redact = (key: string, value: unknown): unknown => {
    if (key === 'headers' || key === 'env') {
      return value && Object.fromEntries(Object.entries(value).map(([name, field]) => [name, hide(field)]));
    }
    if (key !== 'mcp' || value === undefined) return value;
    const words = Array.isArray(value) ? value : String(value).split(/\s+/);
    const [first = '', ...rest] = words;
    if (/^https?:/i.test(first)) return `${URL.parse(first)?.origin}/***`;
    return rest.length > 0 ? `${first.includes('=') ? '***' : first} ***` : first;
  };
  const files = Object.fromEntries(
    members.filter(({ hasLlm }) => hasLlm).map(({ path, file }) => [path, file]),
  );
  return Object.fromEntries(
    Object.keys(files)
      .sort()
      .map((path) => [path, JSON.parse(JSON.stringify(files[path], redact))]),
  );
}

function findUnsupported({ knowledge, code, model, tools = [] }: AgentFile): string | undefined {
  if (knowledge !== undefined) return '`knowledge`; give the cases `facts` instead';
  if (code === true) return '`code`';
  if (model?.url === autoModel.url) return '`model: auto`; name the model, so that the study can be repeated';
  return tools.some(({ agent }) => agent !== undefined) ? 'the tools of another agent' : undefined;
}

function findProblem(group: AgentGroup, teamSize: number | undefined): string | undefined {
  const given = (...keys: (keyof AgentGroup)[]) =>
    keys.filter((key) => key in group).map((key) => `\`${key}\``);
  if (given('file', 'replies', 'accuracy', 'lies', 'says').length === 0) {
    return 'needs `file`, `replies`, `accuracy` or `lies`';
  }
  const clash = [
    ...(['accuracy', 'expertise', 'correlation'] as const).map((key) => given('file', 'replies', key)),
    ...(['name', 'can', 'price'] as const).map((key) => given('file', key)),
    ...[given('count', 'share'), given('says', 'lies'), given('can', 'expertise')],
  ].find(({ length }) => length > 1);
  if (clash !== undefined) return `cannot have both ${clash[0]} and ${clash[1]}`;
  return group.share !== undefined && teamSize === undefined
    ? 'has a `share`, which needs `teamSize`'
    : undefined;
}

function describeScripted({ name, replies, lies, can = 'Answers questions' }: AgentGroup): AgentFile {
  const recorded =
    replies &&
    basename(replies, '.json')
      .toLowerCase()
      .replaceAll(/[^a-z0-9]+/g, '-')
      .slice(0, 40);
  const own = name ?? lies ?? recorded ?? 'synthetic';
  // The URL is never called. Reading the settings as a file gives the agent a file's defaults.
  return readAgentFile(
    own,
    JSON.stringify({ name: own, can, model: { url: 'http://scripted.invalid/v1', name: own } }),
  );
}
