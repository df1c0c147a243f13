/** Which parts of this machine a profile manages. */
import { globSync, readFileSync } from 'node:fs';
import { homeFolder } from '../../../node/local/home-folder.ts';

export function isFromProfile(name: string): boolean {
  return globSync('profile-*.json', { cwd: homeFolder('service') }).some((file) =>
    Object.hasOwn(JSON.parse(readFileSync(homeFolder('service', file), 'utf8')).parts, name),
  );
}
