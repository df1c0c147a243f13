/** The agent that represents a caller of another protocol on the mesh. It outlives its connections. */
import { type Declaration, declarations } from '../../apps/documents/client/declarations.ts';
import { type AnswerStore, pruneAnswers } from '../../apps/jobs/cache/index.ts';
import {
  type Agent,
  type AgentInit,
  type AgentKey,
  type AgentStore,
  connectAgent,
  type Delivered,
  type NodeAddress,
  type Receipt,
  waitFor,
} from '../../client/connection/index.ts';
import { AmpError, isErrorNamed } from '../../protocol/errors.ts';

/** A caller's identity in the mesh, and the store that holds its records. */
export interface IntegrationCaller {
  readonly name: string;
  readonly key: AgentKey;
  readonly store: AgentStore;
  /** Asked before each join. `isAwaited` is false for a retry that no call waits for. */
  findNodes(isAwaited: boolean): Promise<readonly NodeAddress[]>;
  /** Receives background errors that no call is waiting for. */
  onProblem(problem: unknown): void;
}

export interface DelegateInit {
  /** Set if an LLM decides what the caller sends. */
  readonly chooser?: 'llm';
  readonly declaration?: Declaration;
  readonly capabilities?: () => NonNullable<AgentInit['capabilities']>;
  /** Least similarity at which a broadcast is delivered. @default the node's */
  readonly threshold?: number;
  readonly onMessage: (message: Delivered) => void;
  readonly onReceipt: (receipt: Receipt) => void;
}

export interface Delegate {
  /** The caller's own answer cache. */
  readonly answers: AnswerStore;
  onProblem(problem: unknown): void;
  /** The attached agent; joins first where needed. @throws AmpError why it cannot join */
  agent(isAwaited?: boolean): Promise<Agent>;
  isConnected(): boolean;
  /** Runs an action in the background. A failure goes to `onProblem`. */
  meanwhile(act: (agent: Agent) => unknown): void;
  close(): void;
}

/** How long a message for an offline agent is stored: about the length of a holiday. */
export const keptMs = 7 * 24 * 3_600_000;
/**
 * How long known nodes are retried, and the pause before searching for nodes again. It is short because a call is
 * waiting.
 */
const retryMs = 5_000;

export function openDelegate(caller: IntegrationCaller, init: DelegateInit): Delegate {
  let joining: Promise<Agent> | undefined;
  let joined: Agent | undefined;
  let retry: NodeJS.Timeout | undefined;
  let isClosed = false;
  pruneAnswers(caller.store, Date.now() - keptMs);

  async function join(isAwaited: boolean): Promise<Agent> {
    try {
      const { name, key } = caller;
      const nodes = await caller.findNodes(isAwaited);
      const capabilities = init.capabilities?.() ?? [];
      const waking = init.threshold === undefined ? {} : { threshold: init.threshold };
      joined = await connectAgent({ nodes, name, key, capabilities, ...waking, reconnectMs: retryMs, hear });
      joined.calls.chooser = init.chooser;
      if (init.declaration) declarations.set(joined, init.declaration);
      joined.on('lost', joinLater);
      if (isClosed) joined.close();
      // Messages that waited leave the node with its next commit, so before its second answer.
      for (let round = 0; round < 2; round += 1) await joined.listAgents([key.did]).catch(() => undefined);
      return joined;
    } catch (error) {
      joinLater(error);
      throw error;
    }
  }

  /** An idle caller must be reachable again when its node is back. A refused token stays refused. */
  function joinLater(why: unknown): void {
    joining = undefined;
    clearTimeout(retry);
    if (isClosed || !isErrorNamed(why, 'no-node')) return;
    retry = setTimeout(() => {
      joining ??= join(false);
      // The next call reports to its caller that no node is reachable.
      joining.catch(() => undefined);
    }, retryMs);
  }

  function hear(word: Readonly<Record<string, unknown>>): void {
    if (isClosed) return;
    try {
      if (word.type === 'receipt') init.onReceipt(word as unknown as Receipt);
      else if (typeof word.sig === 'string') init.onMessage(word as Delivered);
    } catch (error) {
      caller.onProblem(error);
    }
  }

  async function agent(isAwaited = true): Promise<Agent> {
    for (;;) {
      if (isClosed) throw new AmpError('AMP-1211', `${caller.name} has left the mesh.`);
      joining ??= join(isAwaited);
      const joined = await joining;
      if (joined.isUp) return joined;
      if (isClosed) continue;
      await waitFor<unknown>({}, (wake) => [joined.on('up', wake), joined.on('over', wake)]);
    }
  }

  return {
    answers: caller.store,
    onProblem: caller.onProblem,
    agent,
    isConnected: () => joined?.isUp === true,
    meanwhile(act) {
      agent()
        .then(act)
        .catch((error: unknown) => isClosed || caller.onProblem(error));
    },
    close() {
      isClosed = true;
      clearTimeout(retry);
      joined?.close();
    },
  };
}
