/** The node's log: JSON lines on a pipe, short lines on a terminal. No payload above debug; secrets never. */
import { pino } from 'pino';
import type { MeshEvent } from '../node/runtime/core/index.ts';
import { escapeHidden } from '../protocol/printable.ts';
import { block, type Line, note } from './screen.ts';

export interface NodeLog {
  readonly isForPeople: boolean;
  info(facts: object, message: string): void;
  fatal(facts: object, message: string): void;
  /** One line for an event of the mesh; what agents said stays at debug. */
  event(event: MeshEvent): void;
}

const quietKinds = new Set([
  'space-entry',
  'broadcast-sent',
  'agent-woken',
  'agents-not-woken',
  'capability',
  'members',
  'model-call',
]);

export function createNodeLog(level: string, node: string): NodeLog {
  const isForPeople = process.stderr.isTTY === true;
  const options = { level, base: { node }, redact: ['token', 'swarmKey', 'resume'], messageKey: 'msg' };
  // Data goes to stdout, messages to stderr.
  const pipe = pino.destination(2);
  const toPipe = (line: string): unknown => pipe.write(escapeHidden(line, 'json'));
  const target = { write: isForPeople ? (line: string) => note(...describeRecord(line)) : toPipe };
  const log = pino(options, target);
  return {
    isForPeople,
    info: (facts, message) => log.info(facts, message),
    fatal: (facts, message) => log.fatal(facts, message),
    event({ kind, seq: _seq, atMs: _atMs, node: _node, ...facts }) {
      if (quietKinds.has(kind)) log.debug(facts, kind);
      else log.info(withoutPayload(facts), kind);
    },
  };
}

function withoutPayload({
  excerpt: _excerpt,
  text: _text,
  ...facts
}: Record<string, unknown>): Record<string, unknown> {
  return facts;
}

/** A line with the time, the level and what happened, and one for each fact. */
function describeRecord(line: string): readonly Line[] {
  const { level, time, node, msg, ...facts } = JSON.parse(line) as Record<string, unknown>;
  const clock = new Date(Number(time)).toTimeString().slice(0, 8);
  const name = (pino.levels.labels[Number(level)] ?? '').toUpperCase();
  return [
    `${clock} ${name} ${String(node)}: ${String(msg)}`,
    ...Object.entries(facts).map(([fact, value]) =>
      fact === 'stack' ? block(String(value), '    ') : `    ${fact}: ${JSON.stringify(value)}`,
    ),
  ];
}
