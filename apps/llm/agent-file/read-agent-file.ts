/** Reads an agent's file, and the keys that it points to. */
import { readFileSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import type * as z from 'zod';
import { AmpError } from '../../../protocol/errors.ts';
import { decodeSavedText } from '../../../protocol/text/index.ts';
import {
  describeYamlProblem,
  parseYamlFile,
  type YamlFile,
  type YamlProblem,
} from '../../../protocol/text/yaml-file.ts';
import { importMcpJson } from '../tools/import-mcp-json.ts';
import { type AgentFile, agentFields, type ModelChoice, secretForm } from './agent-fields.ts';

function failAt(path: string, problem: YamlProblem): never {
  throw new AmpError('AMP-1501', describeYamlProblem(path, problem), { file: path });
}

/** @throws AmpError AMP-1501 for invalid YAML */
export function parseAgentYaml(path: string, text: string): YamlFile {
  const textKeys = ['name', 'env', 'mcp', 'headers', 'run'];
  return parseYamlFile(text.normalize(), { fail: (problem) => failAt(path, problem), textKeys });
}

/** `warn` gets what is read differently than its author may expect. @throws AmpError AMP-1501 with file, line, column and advice */
export function readAgentFile(
  path: string,
  text = readSaved(path, 'The agent’s file'),
  warn: (line: string) => void = () => undefined,
): AgentFile {
  if (/\.([cm]?[jt]s|py)$/.test(path)) {
    throw new AmpError('AMP-1501', `${path} is code, and no agent file. Run it with "ampmesh agent dev".`);
  }
  const yaml = parseAgentYaml(path, text);
  const fields = yaml.toJson() as { tools?: unknown } | null;
  if (typeof fields !== 'object' || fields === null || Array.isArray(fields)) {
    failAt(path, {
      line: 1,
      col: 1,
      what: 'An agent’s file is a list of "field: value" lines; it needs can and model.',
    });
  }
  if ('run' in fields) {
    failAt(
      path,
      yaml.locate(
        ['run'],
        'A file with "run" is a command. Start its folder with "ampmesh agent serve" or "ampmesh deploy".',
      ),
    );
  }
  for (const warning of yaml.warnings) warn(describeYamlProblem(path, warning));
  if (fields.tools !== undefined) {
    fields.tools = [fields.tools].flat().flatMap((entry) => {
      if (typeof entry !== 'string' || !/\.jsonc?$/i.test(entry)) return [entry];
      const listed = resolve(dirname(path), entry);
      return importMcpJson(listed, readSaved(listed, `${path}: the list of MCP servers`), warn);
    });
  }
  const read = agentFields.safeParse(fields);
  if (read.success) return { ...read.data, name: read.data.name ?? basename(path).replace(/\.[^.]*$/, '') };
  const issue = chooseIssue(read.error.issues);
  const isUnknown = issue.code === 'unrecognized_keys';
  const place = isUnknown ? [...issue.path, issue.keys[0]!] : issue.path;
  const field = place.filter((step) => typeof step === 'string').join('.');
  return failAt(path, yaml.locate(place, `${isUnknown ? `"${field}"` : field} ${issue.message}.`));
}

function chooseIssue(issues: readonly z.core.$ZodIssue[]): z.core.$ZodIssue {
  // A mistyped field also causes a "missing field" error. Report the typo instead.
  const issue = issues.find(({ code }) => code === 'unrecognized_keys') ?? issues[0]!;
  if (issue.code !== 'invalid_union') return issue;
  const inner = chooseIssue(issue.errors.flat());
  return { ...inner, path: [...issue.path, ...inner.path] };
}

/** @throws AmpError AMP-1501, which begins with `what` */
export function readSaved(path: string, what: string): string {
  try {
    return decodeSavedText(readFileSync(path));
  } catch (error) {
    throw new AmpError(
      'AMP-1501',
      `${what} ${path} cannot be read: ${error instanceof Error ? error.message : String(error)}.`,
      { file: path },
      error,
    );
  }
}

/**
 * The key that a file names.
 * @throws AmpError AMP-1501 when it is not there; its text is in no message
 */
export function readModelKey({ key }: Pick<ModelChoice, 'key'>, agentFile: string): string | undefined {
  const [, kind, name] = secretForm.exec(key ?? '') ?? [];
  if (kind === undefined || name === undefined) return undefined;
  const found =
    kind === 'env'
      ? process.env[name]
      : readSaved(resolve(dirname(agentFile), name), `${agentFile}: the key in`);
  if (found !== undefined && found.trim() !== '') return found.trim();
  const advice = kind === 'env' ? `Set the variable first: export ${name}=…` : 'Write the key into it.';
  throw new AmpError('AMP-1501', `${agentFile} names the key ${key}, which is empty. ${advice}`);
}

/** Resolves the secrets that one agent file refers to. */
export interface Secrets {
  /** `undefined` for what is not `env:…` or `file:…`. */
  read(place: string | undefined): string | undefined;
  /** Redacts every API key that was loaded, because a tool's output may contain one. */
  hide(text: string): string;
}

/** Shorter values are not redacted, because they are placeholders such as "ollama" or ordinary words. */
const secretLengthMin = 8;

export function openSecrets(agentFile: string): Secrets {
  const known = new Set<string>();
  return {
    read(key) {
      const secret = readModelKey({ key }, agentFile);
      if (secret !== undefined && secret.length >= secretLengthMin) known.add(secret);
      return secret;
    },
    hide: (text) => [...known].reduce((rest, secret) => rest.replaceAll(secret, '***'), text),
  };
}

/** A fallback that is only a name is another model at the same server. */
export function listModels({
  model,
  models = [],
}: AgentFile): readonly (ModelChoice & { isFallback?: boolean })[] {
  if (model === undefined) return models;
  const fallbacks = (model.fallback ?? []).map((fallback) =>
    typeof fallback === 'string' ? { ...model, name: fallback } : fallback,
  );
  return [model, ...models, ...fallbacks.map((fallback) => ({ ...fallback, isFallback: true }))];
}
