/** Helpers for the feeder's tests: they write inputs, read results, and look at runs as the operator. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';
import { connectAgent, createAgentKey } from '../../../client.ts';
import { type Office, readLines } from '../batches/office.ts';

export const listIds = (count: number, first = 1) => Array.from({ length: count }, (_, at) => first + at);

export function writeRows(
  path: string,
  ids: readonly unknown[],
  more: (id: never) => object = () => ({}),
): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, ids.map((id) => `${JSON.stringify({ id, ...more(id as never) })}\n`).join(''));
}

export function listParts(folder: string): string[] {
  const names = existsSync(folder) ? readdirSync(folder).filter((name) => name.startsWith('part-')) : [];
  return names.sort().map((name) => join(folder, name));
}

export const readPart = (path: string) => readLines(readFileSync(path, 'utf8'));
export const readParts = (folder: string) => listParts(folder).flatMap(readPart);

export async function connectOperator({ mesh }: Office) {
  const { agentUrl: url, token } = mesh.nodes[0]!;
  const agent = await connectAgent({
    nodes: [{ url, token }],
    name: 'operator',
    key: await createAgentKey(),
  });
  onTestFinished(() => agent.close());
  return agent;
}
