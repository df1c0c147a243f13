/**
 * The definition of a message type, from which its TypeScript type, JSON Schema and section of `docs/reference/protocol.md` are
 * derived.
 */
import * as z from 'zod';

interface Definition<Fields extends z.ZodRawShape> {
  readonly fields: Fields;
  /** The least that an agent writes beside `type`; its node fills in the rest. A test checks it against `fields`. */
  readonly example: Readonly<Record<string, unknown>>;
  /** Documents who receives the message and what happens, in Markdown sentences. */
  readonly effect: string;
}

/** An envelope: signed, and carried from agent to agent. */
export function betweenAgents<Fields extends z.ZodRawShape>(definition: Definition<Fields>) {
  return { ...definition, kind: 'envelope' } as const;
}

/** An edge message: it passes between an agent and its node, and is never signed or relayed. */
export function withNode<Fields extends z.ZodRawShape>(definition: Definition<Fields>) {
  return { ...definition, kind: 'edge' } as const;
}

/**
 * Adds the optional `terms` field, which carries the full message body of the team state machines (`contract-net/`,
 * `coalition/`, `handoff/`).
 */
export function inFull<Shape extends z.ZodRawShape>(shape: Shape) {
  return { terms: z.strictObject(shape).optional() };
}

const makeId = (last: number) => `0197b1c4-5a00-7000-8000-0000000000${last}`;

/** The names and times that examples show. `heard` is the id of an earlier message. */
export const shown = {
  did: 'did:key:z6MkehRgf7yJbgaGfYsdoAsKdBPE3dj2CYhowQdcjqSJgvVd',
  node: 'did:key:z6MkjchhfUsD6mmvni8mCdXHw216Xrm9bQe2mBH1P5RDjVJG',
  heard: makeId(10),
  task: makeId(20),
  space: makeId(30),
  decision: makeId(40),
  channel: makeId(50),
  at: 1_767_225_600_000,
};
