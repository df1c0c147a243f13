/**
 * Converts other tools' agent definitions into the fields of an agent file: a CrewAI `agents.yaml`, and a Claude Code
 * subagent file (Markdown with YAML front matter). Neither names a model server, so the caller adds `model`.
 * @see https://docs.crewai.com/concepts/agents
 * @see https://code.claude.com/docs/en/sub-agents
 */
import { basename } from 'node:path';
import { AmpError } from '../../../protocol/errors.ts';
import { parseAgentYaml } from './read-agent-file.ts';

type Fields = Readonly<Record<string, unknown>>;

export interface ImportedAgents {
  /** The format, and which of its fields becomes which. */
  readonly description: string;
  readonly agents: readonly Fields[];
  /** One sentence for each field that was ignored in the import. */
  readonly warnings: readonly string[];
}

/** The limit of `can` in an agent file. */
const canLengthMax = 1_000;

/**
 * Returns `undefined` for any other file.
 * @param values Values for CrewAI's `{placeholders}`.
 * @throws AmpError AMP-1501
 */
export function importAgents(path: string, text: string, values: Fields = {}): ImportedAgents | undefined {
  if (/\.md$/i.test(path)) return importSubagent(path, text.normalize());
  const content = parseAgentYaml(path, text).toJson();
  const entries = isFields(content) ? Object.entries(content) : [];
  const members = entries.filter(
    (entry): entry is [string, Fields] => isFields(entry[1]) && 'role' in entry[1],
  );
  return members.length > 0 && members.length === entries.length ? importCrew(members, values) : undefined;
}

function importCrew(members: readonly (readonly [string, Fields])[], values: Fields): ImportedAgents {
  const warnings: string[] = [];
  const agents = members.map(([name, { role, goal, backstory, max_iter: steps, memory, ...ignored }]) => {
    const fill = (field: unknown) =>
      String(field ?? '')
        .trim()
        .replaceAll(/\{([A-Za-z_][\w-]*)\}/g, (placeholder, key: string) => {
          if (Object.hasOwn(values, key)) return String(values[key]);
          warnings.push(
            `${name}: ${placeholder} has no value and stays as it is. Give it one with --set ${key}=….`,
          );
          return placeholder;
        });
    warnings.push(...describeIgnored(name, ignored));
    return {
      name,
      can: toCan(name, [fill(role), fill(goal)].filter(Boolean).join(': '), warnings),
      instructions: `Your role: ${fill(role)}\nYour goal: ${fill(goal)}\n${fill(backstory)}`.trim(),
      ...(memory === true && { memory }),
      ...(steps !== undefined && { budget: { steps } }),
    };
  });
  const description =
    'a CrewAI agents.yaml: `role` and `goal` become `can`, and with `backstory` the `instructions`';
  return { description, agents, warnings: [...new Set(warnings)] };
}

function importSubagent(path: string, text: string): ImportedAgents {
  // Captures the front matter between two `---` lines, and the text after it.
  const [, head, body = ''] =
    /^\s*---[ \t]*\n(.*?)\n---[ \t]*(?:\n|$)(.*)/s.exec(text.replaceAll(/\r\n?/g, '\n')) ?? [];
  const {
    name = basename(path, '.md'),
    description,
    maxTurns: steps,
    ...ignored
  } = readFrontMatter(path, head ?? '');
  if (typeof description !== 'string') {
    throw new AmpError(
      'AMP-1501',
      `${path} is not a Claude Code subagent file: it must begin with front matter between "---" lines that has a description.`,
      { file: path },
    );
  }
  const warnings = describeIgnored(String(name), ignored);
  const agent = {
    name,
    can: toCan(String(name), description, warnings),
    ...(body.trim() !== '' && { instructions: body.trim() }),
    ...(steps !== undefined && { budget: { steps } }),
  };
  return {
    description:
      'a Claude Code subagent file: `description` becomes `can`, and the text below it the `instructions`',
    agents: [agent],
    warnings,
  };
}

/** Descriptions in these files often hold an unquoted ": " or " #", so a one-line description is quoted first. */
function readFrontMatter(path: string, head: string): Fields {
  // Quotes a plain description of one line, because a colon in it would be invalid YAML.
  const quoted = head.replace(
    /^description: +([^"'|>\s].*)$(?!\n[ \t]+\S)/m,
    (_, value: string) => `description: ${JSON.stringify(value)}`,
  );
  const content = parseAgentYaml(path, `\n${quoted}`).toJson();
  return isFields(content) ? content : {};
}

function toCan(name: string, text: string, warnings: string[]): string {
  if (text.length > canLengthMax) {
    warnings.push(`${name}: only the first ${canLengthMax} characters of its description are announced.`);
  }
  return text.slice(0, canLengthMax).toWellFormed();
}

function describeIgnored(name: string, fields: Fields): string[] {
  const advice = new Map([
    ['tools', ' Tools come from MCP servers, under `tools:` in an agent file.'],
    ['model', ' Choose the model with --model.'],
    ['llm', ' Choose the model with --model.'],
  ]);
  return Object.keys(fields).map(
    (field) => `${name}: the field \`${field}\` is ignored.${advice.get(field) ?? ''}`,
  );
}

function isFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
