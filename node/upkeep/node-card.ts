/** What a node tells its neighbours of itself. */
import packageFile from '../../package.json' with { type: 'json' };
import { additionsFeature } from '../../protocol/delivery/additions.ts';
import type { NodeCard } from '../adapters/peers/index.ts';
import { features } from '../gateway/session.ts';

export const release: string = packageFile.version;

export function cardOf(name: string): NodeCard {
  return { name, release, features: [...features, additionsFeature] };
}
