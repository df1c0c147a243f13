/** Which parts of this machine a profile manages. */
import { globSync, readFileSync } from 'node:fs';
import { homeFolder } from '../../../node/local/home-folder.ts';

/** @param manager who has applied the profile, by default anybody */
export function listProfileParts(manager = '*'): readonly string[] {
  return globSync(`profile-${manager}.json`, { cwd: homeFolder('service') }).flatMap((file) =>
    Object.keys(JSON.parse(readFileSync(homeFolder('service', file), 'utf8')).parts),
  );
}

export const isFromProfile = (name: string) => listProfileParts().includes(name);
