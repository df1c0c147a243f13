/** The node's log: JSON lines on a pipe, short lines on a terminal. No payload above debug; secrets never. */
import { pino } from 'pino';
import type { MeshEvent } from '../../node/runtime/core/index.ts';
import { escapeHidden } from '../../protocol/formatting/printable.ts';
import { block, type Line, note } from './screen.ts';

export interface NodeLog {
  readonly isForPeople: boolean;
  info(facts: object, message: string): void;
  warn(facts: object, message: string): void;
  fatal(facts: object, message: string): void;
  /** Logs one line for a mesh event. Agent messages are logged at debug level. */
  event(event: MeshEvent): void;
  setLevel(level: string): void;
}

const quietKinds = new Set([
  'space-entry',
  'broadcast-sent',
  'agent-woken',
  'agents-not-woken',
  'capability',
  'members',
  'model-call',
  'outcome',
  'work',
  'claim',
  'claims-omitted',
  'ballot-received',
  'blob-fetched',
  // These duplicate `peer-up` and `peer-down`, based on beacons.
  'node-up',
  'node-down',
  'nodes-up',
  'nodes-down',
]);

/** Events of one kind beyond this rate are summarised in one line. `ampmesh events` still lists each. */
const burst = { linesMax: 20, ms: 10_000 };

export function createNodeLog(level: string, node: string): NodeLog {
  const isForPeople = process.stderr.isTTY === true;
  const options = { level, base: { node }, redact: ['token', 'swarmKey', 'resume'], messageKey: 'msg' };
  // Data goes to stdout, messages to stderr.
  const pipe = pino.destination(2);
  const toPipe = (line: string): unknown => pipe.write(escapeHidden(line, 'json'));
  const target = { write: isForPeople ? (line: string) => note(...describeRecord(line)) : toPipe };
  const log = pino(options, target);
  const counts = new Map<string, number>();

  function isWithinBurst(kind: string): boolean {
    const count = (counts.get(kind) ?? 0) + 1;
    counts.set(kind, count);
    if (count === 1) setTimeout(endBurst, burst.ms, kind).unref();
    return count <= burst.linesMax;
  }

  function endBurst(kind: string): void {
    const count = (counts.get(kind) ?? 0) - burst.linesMax;
    if (count > 0) log.info({ kind, count }, 'more of the same');
    counts.delete(kind);
  }

  return {
    isForPeople,
    setLevel(next) {
      log.level = next;
    },
    info: (facts, message) => log.info(facts, message),
    warn: (facts, message) => log.warn(facts, message),
    fatal: (facts, message) => log.fatal(facts, message),
    event({ kind, seq: _seq, atMs: _atMs, node: _node, ...facts }) {
      if (quietKinds.has(kind)) {
        log.debug(facts, kind);
      } else if (log.isLevelEnabled('debug') || isWithinBurst(kind)) {
        log[facts.isFault === true ? 'warn' : 'info'](withoutPayload(facts), kind);
      }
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
  if (msg === 'problem') {
    return [`${clock} ${name} ${String(node)}: ${String(facts.what)}`, `    ${String(facts.todo)}`];
  }
  if (msg === 'problem-over') return [`${clock} ${name} ${String(node)}: resolved: ${String(facts.what)}`];
  return [
    `${clock} ${name} ${String(node)}: ${String(msg)}`,
    ...Object.entries(facts).map(([fact, value]) =>
      fact === 'stack' ? block(String(value), '    ') : `    ${fact}: ${JSON.stringify(value)}`,
    ),
  ];
}
