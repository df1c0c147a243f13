/** What `ampmesh up LINK` changes on a copied machine, besides its node's key. */
import { globSync, mkdirSync, mkdtempSync, renameSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { homeFolder } from '../../node/local/home-folder.ts';

/**
 * With the original's keys, the shares and agents would count as its own, and move back and forth. Their audiences,
 * exclusions and indexes stay.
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
