/**
 * Decides when a question, goal, requirement, need or gap is closed: while a live entity has a closing relation to it.
 */
import { type EntityLinks, type EntityNode, isLive } from './graph-entity.ts';
import type { EntityType } from './graph-entry.ts';

/** The relation kinds that close each entity type, if their source entity is not retracted. */
const closers: Readonly<Record<string, readonly string[]>> = {
  question: ['answers'],
  goal: ['meets', 'solves'],
  requirement: ['meets'],
  need: ['meets', 'fills'],
  gap: ['fills', 'answers'],
};

/** Whether entities of this type have an open or closed status, instead of a hypothesis or fact status. */
export function canClose(type: EntityType): boolean {
  return closers[type] !== undefined;
}

/** Whether a live entity has a relation that closes this one. */
export function isClosed(
  type: EntityType,
  around: EntityLinks | undefined,
  nodes: ReadonlyMap<string, EntityNode>,
): boolean {
  for (const { body } of around?.to.values() ?? []) {
    const source = nodes.get(body.from);
    if (closers[type]?.includes(body.kind) && source !== undefined && isLive(source)) return true;
  }
  return false;
}
