/** Makes the node forget the agents of each part that has left the state file. Queries would otherwise report them as offline. */
import { existsSync, readFileSync } from 'node:fs';
import { homeFolder } from '../../node/local/home-folder.ts';
import { accessOf, listLocalNodes } from '../../node/local/local-nodes.ts';
import { writePrivateFile } from '../../node/local/private-file.ts';
import type { ServiceStatus } from './service-client.ts';

/** No event says when the node has noticed that an agent's connection is closed. Until then, it refuses. */
const lookMs = 3_000;
/** An agent that stays connected runs under another launcher. */
const refusalsMax = 20;

export function watchRemovedParts(readStatus: () => ServiceStatus, onProblem: (line: string) => void) {
  // A part may also be removed while the service is down.
  const file = homeFolder('service', 'part-agents');
  let stored = existsSync(file) ? readFileSync(file, 'utf8') : '';
  const partOf = new Map([...stored.matchAll(/^(\S+) (.+)$/gm)].map(([, did, part]) => [did!, part!]));
  const refusals = new Map<string, number>();
  let isLooking = false;

  function remember(): void {
    for (const { name, agents = [] } of readStatus().parts) {
      for (const { did } of agents) {
        partOf.set(did, name);
        refusals.delete(did);
      }
    }

    const text = [...partOf].map(([did, part]) => `${did} ${part}\n`).join('');
    if (text === stored) return;
    stored = text;
    try {
      writePrivateFile(file, text);
    } catch (error) {
      onProblem(`The list of the parts' agents was not saved: ${error}`);
    }
  }

  async function look(): Promise<void> {
    remember();
    for (const [did, part] of partOf) {
      const { node, parts, fileProblem } = readStatus();
      if (fileProblem !== undefined || node.state !== 'running') return;
      if (parts.some(({ name }) => name === part)) continue;

      refusals.set(did, (refusals.get(did) ?? 0) + 1);
      if (!(await forgetAgent(node.pid, did)) && refusals.get(did)! < refusalsMax) continue;
      partOf.delete(did);
      refusals.delete(did);
    }
  }

  const timer = setInterval(() => {
    if (isLooking) return;
    isLooking = true;
    look()
      .catch((error: unknown) => onProblem(`A removed part was not forgotten: ${error}`))
      .finally(() => {
        isLooking = false;
      });
  }, lookMs);
  return { remember, stop: () => clearInterval(timer) };
}

/** Returns false if the node with this process id is down or refuses. */
export async function forgetAgent(pid: number | undefined, agent: string): Promise<boolean> {
  const node = listLocalNodes().find((localNode) => localNode.pid === pid);
  if (node === undefined) return false;

  const { readView } = await import('../../node/local/node-client.ts');
  const body = JSON.stringify({ chore: 'forget', agent });
  const post = { method: 'POST', headers: { 'content-type': 'application/json' }, body };
  return readView(accessOf(node, 'operator', undefined), '/upkeep', post).then(
    () => true,
    () => false,
  );
}
