/** The scenario keys of a team of YAML agents, and the members and questions that they describe. */
import { fileURLToPath } from 'node:url';
import { type AgentFile, autoModel, secretForm } from '../../agents/yaml/agent-fields.ts';
import { readAgentFile } from '../../agents/yaml/read-agent-file.ts';
import { type EvalCase, parseCases } from '../../analysis/cases.ts';
import { AmpError } from '../../protocol/errors.ts';
import { teamSizeMax } from '../../protocol/job/messages.ts';
import { decodeSavedText } from '../../protocol/text/index.ts';
import { type Field, integer, number, optional, required, text } from '../scenario/shape.ts';

export interface AgentGroup {
  readonly file: string;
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
  readonly cases?: string;
  readonly ask?: {
    /** The number of voters. 0 and 1 mean no vote. */
    readonly vote?: number;
    readonly limit?: number;
    readonly append?: string;
    readonly deadlineMs?: number;
    /** Virtual duration of an LLM or tool call. @default 2,000 */
    readonly callMs?: number | 'recorded';
    readonly callsAtOnce?: number;
    readonly callsMax?: number;
  };
};

export interface Member extends Pick<AgentGroup, 'facts' | 'says'> {
  readonly name: string;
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
          file: required(text),
          count: optional(integer(0, agentsMax)),
          facts: optional({ type: 'text', oneOf: ['split', 'all', 'none'] }),
          says: optional(text),
        },
      },
    }),
    note: 'instead of a behaviour: YAML agent files, such as `[{ file: writer.yaml, count: 3 }]`',
  },
  teamSize: {
    ...optional(integer(1, agentsMax)),
    note: 'the total number of agents; the entries of `agents` that have no `count` share the remainder',
  },
  cases: { ...optional(text), note: 'questions with known answers, as for `ampmesh eval`' },
  ask: {
    ...optional({
      type: 'map',
      keys: {
        vote: optional(integer(0, teamSizeMax)),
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

export const teamMetrics = {
  accuracy: 'share of correct answers',
  tokens: 'tokens per question',
  calls: 'LLM calls per question',
  latencyMs: 'virtual time per question, ms',
  messages: 'messages delivered to agents, per question',
  busiestShare: 'share of all delivered messages that the busiest agent sent or received',
};

type ReadFile = (path: string) => Uint8Array;

/** @throws AmpError AMP-1501 for an invalid agent file, AMP-1903 for a team that cannot be simulated */
export function listMembers({ agents = [], teamSize }: TeamScenario, readFile: ReadFile): readonly Member[] {
  const open = agents.filter(({ count }) => count === undefined);
  const fixed = agents.reduce((sum, { count = 0 }) => sum + count, 0);
  const left = teamSize === undefined ? open.length : teamSize - fixed;
  if (left < 0 || (left > 0 && open.length === 0))
    throw new AmpError(
      'AMP-1903',
      `The counts under \`agents\` add up to ${fixed}, but \`teamSize\` is ${teamSize}.`,
    );
  const members = agents.flatMap((group) => {
    const { file: path, count = Math.ceil((left - open.indexOf(group)) / open.length), ...rest } = group;
    const file = readAgentFile(path, decodeSavedText(readFile(path)));
    const unsupported = findUnsupported(file);
    if (unsupported !== undefined)
      throw new AmpError('AMP-1903', `${path}: a simulated agent cannot use ${unsupported}.`);
    return Array.from({ length: count }, () => ({ ...rest, path, file }));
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
    if (key === 'headers' || key === 'env')
      return value && Object.fromEntries(Object.entries(value).map(([name, one]) => [name, hide(one)]));
    if (key !== 'mcp' || value === undefined) return value;
    const [first = '', ...rest] = Array.isArray(value) ? value : String(value).split(/\s+/);
    if (/^https?:/i.test(first)) return `${URL.parse(first)?.origin}/***`;
    return rest.length > 0 ? `${first.includes('=') ? '***' : first} ***` : first;
  };
  const files = Object.fromEntries(members.map(({ path, file }) => [path, file]));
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

/** @throws AmpError AMP-1502 for invalid cases */
export function listCases({ cases = '', ask = {} }: TeamScenario, readFile: ReadFile): readonly EvalCase[] {
  return parseCases(cases, readFile)
    .slice(0, ask.limit)
    .map((one) => ({ ...one, ask: ask.append === undefined ? one.ask : `${one.ask} ${ask.append}` }));
}
