/** Reads an agent's file, and the keys that it points to. */
import { readFileSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { isMap, isNode, isScalar, isSeq, LineCounter, parseDocument } from 'yaml';
import type * as z from 'zod';
import { errorTextOf } from '../../client/job/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { decodeSavedText } from '../../protocol/text/index.ts';
import { type AgentFile, agentFields, type ModelChoice, secretForm } from './agent-fields.ts';

/** @throws AmpError AMP-1501 with file, line, column and what to write instead */
export function readAgentFile(path: string, text = readSaved(path, 'The agent’s file')): AgentFile {
  const lines = new LineCounter();
  const document = parseDocument(text, { lineCounter: lines, merge: true, prettyErrors: false });
  const fail = (offset: number, what: string): never => {
    const { line, col } = lines.linePos(offset);
    throw new AmpError('AMP-1501', `${path}:${Math.max(1, line)}:${Math.max(1, col)}: ${what}.`, {
      file: path,
    });
  };
  const [broken] = document.errors;
  if (broken?.code === 'BLOCK_AS_IMPLICIT_KEY')
    fail(
      broken.pos[0],
      'Put a text that holds ": " between quotes, and begin fields of one level in the same column',
    );
  if (broken !== undefined) fail(broken.pos[0], broken.message);
  if (!isMap(document.contents))
    fail(0, 'An agent’s file is a list of "field: value" lines; it needs can and model');
  const read = agentFields.safeParse(document.toJS());
  if (read.success) return { ...read.data, name: read.data.name ?? basename(path).replace(/\.[^.]*$/, '') };
  const issue = chooseIssue(read.error.issues);
  const isUnknown = issue.code === 'unrecognized_keys';
  const place = isUnknown ? [...issue.path, issue.keys[0]!] : issue.path;
  const field = place.filter((step) => typeof step === 'string').join('.');
  return fail(offsetOf(document.contents, place), `${isUnknown ? `"${field}"` : field} ${issue.message}`);
}

function chooseIssue(issues: readonly z.core.$ZodIssue[]): z.core.$ZodIssue {
  // A mistyped field is missing under its right name too: the typing error is the news.
  const issue = issues.find(({ code }) => code === 'unrecognized_keys') ?? issues[0]!;
  if (issue.code !== 'invalid_union') return issue;
  const inner = chooseIssue(issue.errors.flat());
  return { ...inner, path: [...issue.path, ...inner.path] };
}

/** Where a field stands; for a missing one, what it is missing from. */
export function offsetOf(node: unknown, [step, ...rest]: readonly PropertyKey[]): number {
  if (typeof step === 'number') return offsetOf(isSeq(node) ? node.items[step] : node, rest);
  const pair = isMap(node)
    ? node.items.find(({ key }) => isScalar(key) && String(key.value) === step)
    : undefined;
  if (pair !== undefined) return offsetOf(rest.length === 0 ? pair.key : pair.value, rest);
  return isNode(node) ? (node.range?.[0] ?? 0) : 0;
}

/** @throws AmpError AMP-1501, which begins with `what` */
export function readSaved(path: string, what: string): string {
  try {
    return decodeSavedText(readFileSync(path));
  } catch (error) {
    throw new AmpError(
      'AMP-1501',
      `${what} ${path} cannot be read: ${errorTextOf(error)}.`,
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
  const advice = kind === 'env' ? `Set it before: export ${name}=…` : 'Write the key into it.';
  throw new AmpError('AMP-1501', `${agentFile} names the key ${key}, which is empty. ${advice}`);
}

/** The keys of one agent's file. */
export interface Secrets {
  /** `undefined` for what is not `env:…` or `file:…`. */
  read(place: string | undefined): string | undefined;
  /** The text without any key that was read: a tool may come across one. */
  hide(text: string): string;
}

/** Shorter ones are placeholders such as "ollama", and ordinary words. */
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
