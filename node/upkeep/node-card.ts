/** What a node tells its neighbours of itself. */
import packageFile from '../../package.json' with { type: 'json' };
import type { NodeCard } from '../adapters/peers/index.ts';
import { features } from '../gateway/session.ts';

export const release: string = packageFile.version;

/** `additions`: it carries fields and types of messages that it does not know. */
export function cardOf(name: string): NodeCard {
  return { name, release, features: [...features, 'additions'] };
}
