/** The IPC messages between the supervisor and a process that hosts parts. */
import type { LocalNode } from '../../protocol/machines/local-node.ts';
import type { PartHealth } from './service-client.ts';
import type { ServiceState } from './service-file.ts';

/** The complete wanted state of one host. */
export interface HostOrder extends Pick<ServiceState, 'parts' | 'indexProcesses'> {
  readonly node: LocalNode;
  readonly owner: string;
  /** Absent for no limit. */
  readonly cpuPercent?: number;
  /** The node's `keepHistoryDays`, which also applies to the agents' records. */
  readonly keepDays: number;
  readonly variables: Readonly<Record<string, string>>;
  /** Failing parts skip their backoff. */
  readonly isRetry: boolean;
}

export type HostReport =
  | { readonly type: 'ready' }
  | { readonly type: 'log'; readonly part: string; readonly line: string }
  /** Without `health`, the part has stopped and released its files. */
  | { readonly type: 'health'; readonly part: string; readonly health?: PartHealth | undefined };
