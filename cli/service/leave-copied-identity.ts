/** What `ampmesh up` does on a copied machine, besides replacing its node's key. */
import { globSync, mkdirSync, mkdtempSync, renameSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { homeFolder } from '../../node/local/home-folder.ts';
import { isCopiedFolder } from '../../node/local/host-binding.ts';
import { AmpError } from '../../protocol/errors.ts';

/** Time to connect, and for a neighbour to ask both nodes. No event says that there is no original. */
const verdictMs = 6_000;

/** @throws AmpError AMP-1305 if a neighbour proves that the original of a node which has just started runs too */
export async function refuseCopy(data: string): Promise<void> {
  for (const untilMs = performance.now() + verdictMs; performance.now() < untilMs; await sleep(200)) {
    if (isCopiedFolder(data)) {
      throw new AmpError(
        'AMP-1305',
        'This machine has a copy of the key of a running node, so its own has stopped. "ampmesh up LINK --name NAME" joins it as a new machine.',
      );
    }
  }
}

/**
 * With the original's keys, the shares and agents would count as the original's, and move back and forth. Their
 * audiences, exclusions and indexes stay.
 */
export function setAgentKeysAside(): void {
  const files = globSync('agents/*/{key,agent.db*}', { cwd: homeFolder() });
  if (files.length === 0) return;

  const aside = mkdtempSync(homeFolder('copied-'));
  for (const file of files) {
    mkdirSync(dirname(join(aside, file)), { recursive: true });
    renameSync(homeFolder(file), join(aside, file));
  }
}
