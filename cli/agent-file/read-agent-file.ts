/** An agent's file: what it can do, how it works, and which model it thinks with. */
import { readFileSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { type Document, isMap, isNode, isScalar, LineCounter, parseDocument } from 'yaml';
import * as z from 'zod';
import { AmpError } from '../../protocol/errors.ts';
import { suggest } from '../suggest.ts';

const text = (what: string) => z.string({ error: what }).trim().min(1, { error: what });
const keyForm = /^(env|file):(.+)$/;

const modelFields = z.strictObject(
  {
    url: z.url({
      protocol: /^https?$/,
      error: 'must be the address of a model server, such as http://127.0.0.1:11434/v1',
    }),
    name: text('must be the name of a model, such as qwen3'),
    /** Where the key is; never the key itself. */
    key: z
      .string()
      .regex(keyForm, {
        error: 'must say where the key is, not the key itself: env:NAME_OF_A_VARIABLE or file:PATH',
      })
      .optional(),
    /** Tokens that the model reads and writes in one call. */
    window: z.int({ error: 'must be a number of tokens' }).min(1_024).max(10_000_000).default(8_192),
    /** Seconds without a word after which a call is given up. */
    silence: z.number({ error: 'must be a number of seconds' }).positive().max(86_400).default(120),
  },
  { error: 'must have url and name: { url: http://127.0.0.1:11434/v1, name: qwen3 }' },
);

const agentFields = z.strictObject({
  name: z
    .string()
    .regex(/^[\p{L}\p{N}][\p{L}\p{N} ._-]{0,55}$/u, {
      error: 'must be a name of letters, digits, ".", "_", "-", at most 56 long',
    })
    .optional(),
  can: text('must say in a sentence what the agent can do: by this it is found').max(1_000),
  instructions: text('must say how the agent is to work').optional(),
  model: modelFields,
  budget: z
    .strictObject({
      /** Calls to the model at a time. */
      callsAtOnce: z.int({ error: 'must be a whole number' }).min(1).max(1_000).default(1),
    })
    .default({ callsAtOnce: 1 }),
});

export type ModelChoice = z.infer<typeof modelFields>;
export type AgentFile = z.infer<typeof agentFields> & { readonly name: string };

/** @throws AmpError AMP-1501 with file, line, column and what to write instead */
export function readAgentFile(path: string): AgentFile {
  const lines = new LineCounter();
  const document = parseDocument(readText(path), { lineCounter: lines });
  const fail = (offset: number, what: string): never => {
    const { line, col } = lines.linePos(offset);
    throw new AmpError('AMP-1501', `${path}:${Math.max(1, line)}:${Math.max(1, col)}: ${what}`, {
      file: path,
    });
  };
  const [broken] = document.errors;
  if (broken !== undefined) fail(broken.pos[0], `${broken.message.split('\n')[0]!}.`);
  if (!isMap(document.contents))
    fail(0, 'An agent’s file is a list of "field: value" lines; it needs can and model.');
  const read = agentFields.safeParse(document.toJS());
  if (read.success) return { ...read.data, name: read.data.name ?? basename(path).replace(/\.[^.]*$/, '') };
  const { issues } = read.error;
  // A mistyped field is missing under its right name too: the typing error is the news.
  const issue = issues.find(({ code }) => code === 'unrecognized_keys') ?? issues[0]!;
  const place = issue.path.map(String);
  if (issue.code !== 'unrecognized_keys')
    return fail(offsetOf(document, place), `${place.join('.')} ${issue.message.replace(/[^.]$/, '$&.')}`);
  const [key] = issue.keys;
  const known = listFields(place);
  return fail(
    offsetOf(document, [...place, key!]),
    `"${[...place, key].join('.')}" is no field of an agent’s file.${suggest(key!, known)} There are ${known.join(', ')}.`,
  );
}

function readText(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    throw new AmpError('AMP-1501', `The agent’s file ${path} cannot be read: ${why}.`, { file: path }, error);
  }
}

function listFields(place: readonly string[]): readonly string[] {
  const shapes: Readonly<Record<string, object>> = {
    '': agentFields.shape,
    model: modelFields.shape,
    budget: agentFields.shape.budget.unwrap().shape,
  };
  return Object.keys(shapes[place.join('.')] ?? {});
}

/** Where a field stands; for a missing one, what it is missing from. */
function offsetOf(document: Document, place: readonly string[]): number {
  const parent = place.length < 2 ? document.contents : document.getIn(place.slice(0, -1), true);
  const pair = isMap(parent)
    ? parent.items.find(({ key }) => isScalar(key) && String(key.value) === place.at(-1))
    : undefined;
  const node = pair?.key ?? parent;
  return isNode(node) ? (node.range?.[0] ?? 0) : 0;
}

/**
 * The key that a file names.
 * @throws AmpError AMP-1501 when it is not there; its text is in no message
 */
export function readModelKey({ key }: ModelChoice, agentFile: string): string | undefined {
  const [, kind, name] = keyForm.exec(key ?? '') ?? [];
  if (kind === undefined || name === undefined) return undefined;
  const found =
    kind === 'env' ? process.env[name] : readKeyFile(resolve(dirname(agentFile), name), agentFile);
  if (found !== undefined && found.trim() !== '') return found.trim();
  const advice = kind === 'env' ? `Set it before: export ${name}=…` : 'Write the key into it.';
  throw new AmpError('AMP-1501', `${agentFile}: model.key names ${key}, which is empty. ${advice}.`);
}

function readKeyFile(path: string, agentFile: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    throw new AmpError('AMP-1501', `${agentFile}: model.key names a file that cannot be read: ${why}.`);
  }
}
