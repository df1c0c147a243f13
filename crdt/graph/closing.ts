/**
 * Decides when a question, goal, requirement, need or gap is closed: while a live entity has a closing relation to it.
 */

import { isLive } from './graph-entity.ts';
import type { EntityType } from './graph-entry.ts';
import type { GraphStore } from './graph-store.ts';

/** The relation kinds that close each entity type, if their source entity is not retracted. */
const closers: Readonly<Record<string, readonly string[]>> = {
  question: ['answers'],
  goal: ['meets', 'solves'],
  requirement: ['meets'],
  need: ['meets', 'fills'],
  gap: ['fills', 'answers'],
};

export const closingKinds = [...new Set(Object.values(closers).flat())];

/** Whether entities of this type have an open or closed status, instead of a hypothesis or fact status. */
export function canClose(type: EntityType): boolean {
  return closers[type] !== undefined;
}

/** Whether a live entity has a relation that closes this one. */
export function isClosed(id: string, type: EntityType, { entities, relations }: GraphStore): boolean {
  return relations.at('to', id, { kinds: closers[type] }).some(({ body }) => {
    const source = entities.get(body.from);
    return source !== undefined && isLive(source);
  });
}
