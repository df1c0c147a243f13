/** Looks into real nodes as their operator. */
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import type { NodeProcess } from '../../../node/local/spawn-node.ts';

export async function runChore({ httpUrl, token }: NodeProcess, chore: object): Promise<unknown> {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  const response = await fetch(`${httpUrl}/upkeep`, { method: 'POST', headers, body: JSON.stringify(chore) });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

/** The node must have stopped. */
export function listKeys(folder: string, { name }: NodeProcess, bucket: string): Set<unknown> {
  const database = new DatabaseSync(join(folder, name, 'node.sqlite'), { readOnly: true });
  try {
    return new Set(
      database
        .prepare('SELECT key FROM kv WHERE bucket = ?')
        .all(bucket)
        .map(({ key }) => key),
    );
  } finally {
    database.close();
  }
}
