/** `ampmesh agent export|import`: packs an agent into one file, or unpacks it. */

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseDocument } from 'yaml';
import * as z from 'zod';
import { folderOfAgent, keepKey, lastFileOf, openAgentHome, writeKey } from '../../apps/host/agent-home.ts';
import { agentLoopBuckets, isMemoryRow } from '../../apps/llm/agent/index.ts';
import { auditFileOf } from '../../apps/llm/agent-file/audit-log.ts';
import { listModels, readAgentFile, readSaved } from '../../apps/llm/agent-file/read-agent-file.ts';
import { fromStore, readAgentKey } from '../../client/connection/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { countOf } from '../../protocol/formatting/count-of.ts';
import { command, print } from '../terminal/screen.ts';
import { findKeptAgent } from './find-agent.ts';

const format = 'ampmesh-agent/1';
const exportSchema = z.object({
  format: z.literal(format),
  /** The agent's name without its number. */
  name: z.string(),
  file: z.string(),
  memory: z
    .record(z.string(), z.unknown())
    .refine((rows) => Object.entries(rows).every(([key, row]) => isMemoryRow(key, row))),
  usage: z.record(z.string(), z.record(z.string(), z.number())),
  /** The audit log is signed with the agent's key, so they are exported together. */
  identity: z.object({ key: z.string(), audit: z.string() }).optional(),
});
type ExportedAgent = z.infer<typeof exportSchema>;

export async function exportAgent(
  said: string,
  flags: { readonly out?: string; readonly withKey?: boolean },
): Promise<void> {
  const { name, folder } = findKeptAgent(said);
  const { out = `${name}.agent.json` } = flags;
  if (existsSync(out)) throw new AmpError('AMP-1502', `${out} already exists. Name another file with --out.`);
  const home = openAgentHome(name);
  try {
    const store = fromStore(home.store);
    const rowsOf = (bucket: string) =>
      Object.fromEntries(store.keys(bucket).map((key) => [key, JSON.parse(store.load(bucket, key)!)]));
    const whole: ExportedAgent = {
      format,
      name: name.replace(/-\d+$/, ''),
      file: readFileSync(lastFileOf(folder), 'utf8'),
      memory: rowsOf(agentLoopBuckets.memory),
      usage: rowsOf(agentLoopBuckets.usage),
    };
    if (flags.withKey === true) {
      const audit = existsSync(auditFileOf(folder)) ? readFileSync(auditFileOf(folder), 'utf8') : '';
      whole.identity = { key: await (await keepKey(home)).export(), audit };
    }
    writeFileSync(out, `${JSON.stringify(whole, null, 1)}\n`, { mode: 0o600, flag: 'wx' });
    const key =
      flags.withKey === true
        ? 'The file includes the private key, so anyone who has the file can act as the agent.'
        : 'The file does not include the private key. To include it, add --with-key.';
    print(
      `Wrote ${out}, with the agent file of ${name} and ${countOf(Object.keys(whole.memory).length, 'memory', 'memories')}. ${key}`,
    );
  } finally {
    home.store.close();
  }
}

/** Imports an exported agent. It validates everything before writing, and never overwrites a file. */
export async function importAgent(path: string, flags: { readonly name?: string }): Promise<void> {
  const whole = readExport(path);
  const { name = whole.name } = flags;
  const folder = folderOfAgent(`${name}-0`);
  const out = `${name}.yaml`;
  const text = readAgentFile(out, whole.file).name === name ? whole.file : rename(whole.file, name);
  const file = readAgentFile(out, text);
  const key = whole.identity && (await readAgentKey(whole.identity.key));
  const isOtherFile = existsSync(out) && readSaved(out, 'The file') !== text;
  if (isOtherFile || existsSync(lastFileOf(folder)) || existsSync(join(folder, 'key'))) {
    throw new AmpError(
      'AMP-1502',
      `${isOtherFile ? out : `The agent ${name}-0`} already exists. Choose another --name.`,
    );
  }
  writeFileSync(out, text);
  const home = openAgentHome(`${name}-0`);
  try {
    home.store.commit(
      (['memory', 'usage'] as const).flatMap((part) =>
        Object.entries(whole[part]).map(([row, value]) => ({
          bucket: agentLoopBuckets[part],
          key: row,
          value: JSON.stringify(value),
        })),
      ),
    );
    if (key !== undefined) await writeKey(home, key);
    writeFileSync(auditFileOf(folder), whole.identity?.audit ?? '', { mode: 0o600 });
    writeFileSync(lastFileOf(folder), text, { mode: 0o600 });
  } finally {
    home.store.close();
  }
  const withKey = (call: { key?: string | undefined }) =>
    call.key === undefined ? '' : ` with the key ${call.key}`;
  print(
    `Wrote ${out}. ${home.name} has ${countOf(Object.keys(whole.memory).length, 'memory', 'memories')}, and ${key === undefined ? 'gets a new key' : `its id is ${key.did}`}.`,
    ...listModels(file).map((model) => `It will call ${model.url}${withKey(model)}`),
    ...(file.tools ?? []).map(
      (tool) => `It will use ${[tool.mcp ?? tool.agent].flat().join(' ')}${withKey(tool)}`,
    ),
    'Review the file, then run:',
    command('ampmesh', 'agent', 'run', out),
  );
}

function rename(text: string, name: string): string {
  const document = parseDocument(text);
  document.set('name', name);
  return String(document);
}

function readExport(path: string): ExportedAgent {
  const text = readSaved(path, 'The file');
  const [, version = '1'] = /"format":\s*"ampmesh-agent\/(\d+)"/.exec(text) ?? [];
  if (version !== '1') {
    throw new AmpError('AMP-2105', `${path} has format ${version}, which needs a newer version of ampmesh.`);
  }
  try {
    return exportSchema.parse(JSON.parse(text));
  } catch (error) {
    // Omit the parser's message, because it may quote the key.
    const where =
      error instanceof z.ZodError
        ? `"${error.issues[0]!.path.join('.')}" is wrong`
        : 'it is not complete JSON';
    throw new AmpError('AMP-2105', `${path} is not a file from \`ampmesh agent export\`: ${where}.`);
  }
}
