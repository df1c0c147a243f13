/**
 * What a launcher and an agent host send each other, as lines of JSON. `agent-host.ts` and `python/ampmesh/__main__.py`
 * implement it. After an upgrade in place, a launcher of the previous release starts these programs, so only add to it.
 */

import type { Agent, CapabilityAnnouncement } from '../../../client/connection/index.ts';
import type { ActivityFacts } from '../../../client/internal.ts';
import type { NodeAccess } from '../../../node/internal.ts';
import type { LlmUsage, SkillReport, WorkCounts } from '../../../protocol/work/work-report.ts';

export type Language = 'typescript' | 'python';

/** `undefined` for a YAML file. */
export function languageOf(file: string): Language | undefined {
  if (file.endsWith('.py')) return 'python';
  return /\.m?[jt]s$/.test(file) ? 'typescript' : undefined;
}

export interface HostLoad {
  /** Source files of one language, or YAML files. */
  readonly load: readonly string[];
  /** By path: the version of a YAML file that is to run. @default the one on disk */
  readonly texts?: Readonly<Record<string, string>>;
}

export interface ReplicaStart {
  /** Until `endTrial`, a failed call of an idempotent skill goes to another replica. */
  readonly isOnTrial: boolean;
  /** A YAML agent does not start unless its models exist. */
  readonly checksModels?: boolean | undefined;
}

export interface HostStart {
  /** A replica does not report each message. */
  readonly replica?: ReplicaStart | undefined;
  /** Each agent sends `certify` before it announces anything, and waits for `certified`. */
  readonly hasIdentities?: boolean;
  /** @default for code `AMPMESH_ENVIRONMENT`, and otherwise the default environment */
  readonly environment?: string | undefined;
  /** For YAML agents. Code finds its node through its environment. */
  readonly nodes?: readonly NodeAccess[];
  /** The share of searches that find the YAML agents. @default 1 */
  readonly share?: number;
  /** The retention period of their records. */
  readonly keepDays?: number;
}

export interface CallCounts extends WorkCounts {
  readonly skills: readonly SkillReport[];
  readonly llm: readonly LlmUsage[];
  /** The latest failure. It may quote a request. */
  readonly problem?: string | undefined;
}

export interface LoadedSkill {
  readonly name: string;
  /** A JSON Schema. It is absent for text. */
  readonly input?: Readonly<Record<string, unknown>> | undefined;
  readonly state?: { readonly name: string; readonly version: number } | undefined;
}

export interface LateOffer {
  readonly to: string;
  /** The request, which was broadcast before the agent started. */
  readonly parent: string;
}

/** On the process's stdin. The end of stdin stops it too. */
export type HostCommand =
  | 'ping'
  | HostLoad
  | ({ readonly start: true } & HostStart)
  | { readonly endTrial: true }
  | { readonly share: number }
  | { readonly offer: LateOffer }
  /** The capability with the proof of the agent with this DID, or none. It comes again when the grant changes. */
  | { readonly certified: string; readonly proofs: readonly CapabilityAnnouncement[] }
  /** The agents will not return. They withdraw their capabilities, and the stop that follows also finishes the tasks that wait. */
  | { readonly retire: true }
  | { readonly stopMs: number };

/** On the process's stdout, after {@link eventMark}, so that they stay in order with what the agents print. */
export type HostEvent =
  /** `files` are all source files that were read, also if the load failed. */
  | {
      readonly kind: 'loaded';
      readonly files: readonly string[];
      readonly names: readonly string[];
      readonly skills?: readonly LoadedSkill[];
      /** Why the agents cannot have several replicas: one has event handlers, and no `runOnce`. */
      readonly undecided?: string | undefined;
      readonly problem?: string;
    }
  | { readonly kind: 'certify'; readonly name: string; readonly did: string }
  /** With the agents' names in the mesh. */
  | { readonly kind: 'started'; readonly names: readonly string[] }
  /** `isActive` if an agent has worked or made an offer since the last of these events. */
  | { readonly kind: 'calls'; readonly counts: CallCounts; readonly isActive?: boolean }
  /** A limitation, such as an LLM server that is down. The limitation lasts until a notice comes without `text`. */
  | { readonly kind: 'notice'; readonly name: string; readonly text: string | undefined }
  /** Shown also with `--quiet`. */
  | { readonly kind: 'warning'; readonly text: string }
  /** The process ends after an error that `isFatal`. */
  | { readonly kind: 'error'; readonly name: string; readonly text: string; readonly isFatal?: boolean }
  | { readonly kind: 'log'; readonly name: string; readonly text: string }
  | ({ readonly kind: 'activity'; readonly name: string; readonly text: string } & ActivityFacts);

export type Loaded = Extract<HostEvent, { kind: 'loaded' }>;
export type Emit = (event: HostEvent | 'pong') => Promise<void>;

export type Certify = (name: string, did: string) => Promise<readonly CapabilityAnnouncement[]>;

export const eventMark = '\u001eampmesh ';

/** The operations that the host needs from the agents of one kind of file. */
export interface HostedAgents {
  load(command: HostLoad): Promise<Omit<Loaded, 'kind'>>;
  /** Calls `onJoined` when all agents can be found. Rejects if the agents cannot run. */
  start(
    command: HostStart,
    onJoined: (agents: readonly Agent[]) => Promise<void>,
    certify: Certify,
  ): Promise<unknown>;
  /** Without `drainMs`, the launcher is gone. */
  stop(drainMs: number | undefined, isRetiring: boolean): Promise<unknown>;
  describe(error: unknown): string;
  /** Handles a promise that was rejected, and that nothing awaits. @default the process ends */
  onRejection?(error: unknown): void;
  endTrial?(): void;
  setShare?(share: number): void;
  offer?(offer: LateOffer): Promise<unknown>;
}
