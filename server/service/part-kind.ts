/** The interface of a kind of part that runs in the service's shared process. */
import type { ZodType } from 'zod';
import type { AgentKind } from '../../apps/host/agent-kind.ts';
import type { RunKindInit } from '../../apps/host/run-kind.ts';
import type { NodeAccess } from '../../node/local/local-nodes.ts';
import type { PartHealth } from './service-client.ts';

export interface PartKind<Settings = never> {
  /** The part's entry in the state file, including the field that names its kind. */
  readonly schema: ZodType<Settings>;
  /** Throws if the part cannot run. `ampmesh add` then refuses, and a running part keeps its earlier settings. */
  check?(settings: Settings): void | Promise<void>;
  /** The part starts again when one of these files changes. */
  files?(settings: Settings): readonly string[];
  /** Runs until `context.signal` aborts. If it ends or throws before that, it is started again with backoff. */
  run(settings: Settings, context: PartContext): Promise<void>;
  /** Deletes what only the part needed, after `ampmesh remove` has stopped it. */
  cleanUp?(name: string): void;
}

export interface PartContext {
  readonly name: string;
  /** The first half of names such as `dana/Documents`. */
  readonly owner: string;
  /** This machine's node, with the token for agents. Pass it to `followAddress`, because its port may change. */
  readonly node: NodeAccess;
  /** The retention period of the agents' records, or 0. */
  readonly keepDays: number;
  readonly signal: AbortSignal;
  /** Writes a line to `ampmesh logs`. */
  log(line: string): void;
  /** Like `log`, and `ampmesh status` shows it for a while. */
  warn(line: string): void;
  /** Changes fields of the part's health. A part counts as starting until it reports `{ state: 'running' }`. */
  report(health: Partial<PartHealth>): void;
  /** Runs agents under the part's name until `signal` aborts, and reports their health. */
  runAgents(kind: AgentKind, init?: Partial<Pick<RunKindInit, 'count' | 'meshName'>>): Promise<void>;
}
