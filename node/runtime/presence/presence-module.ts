/** Creates the presence services in dependency order. */
import { AttachmentRegistry } from '../../../protocol/attachment/registry.ts';
import type { Did, NodeId } from '../../../protocol/brand.ts';
import { clockNoiseMs } from '../../../protocol/machines/clocks.ts';
import type { Directory } from '../../../protocol/ports.ts';
import { EnvelopeService, type PeerCore } from '../core/index.ts';
import type { RosterLocations } from './attachment-lookup.ts';
import { AttachmentService } from './attachment-service.ts';
import { type ClockProblem, findClockProblem, sendClockProblem } from './clock-problem.ts';
import { type LocalAgent, LocalAgents, type LocalAgentsInit } from './local-agents.ts';
import { NameLookup } from './name-lookup.ts';
import { type LivenessListener, NodeLiveness } from './node-liveness.ts';
import { NodeStatusLog } from './node-status-log.ts';

/** Receives changes of agent locations. */
export interface LocationListener extends RosterLocations {
  /** Called when an agent is found to be attached to `node`. */
  onLocated(agent: Did, node: NodeId): void;
}

export interface PresenceComponents {
  readonly core: PeerCore;
  /** The DHT, for looking up agents that gossip does not cover. */
  readonly directory: Directory | undefined;
  readonly listener: LocationListener & LivenessListener;
}

export interface PresenceInit extends LocalAgentsInit {
  /** If true, agent locations are announced only to neighbours and looked up in the DHT. Requires `directory`. */
  readonly isLookedUp: boolean;
}

export class PresenceModule {
  /** Records which node each agent is attached to. */
  readonly registry = new AttachmentRegistry();
  readonly local: LocalAgents;
  readonly liveness: NodeLiveness;
  readonly roll: NodeStatusLog;
  readonly envelopes: EnvelopeService;
  readonly attachments: AttachmentService;
  readonly #core: PeerCore;
  #names: NameLookup | undefined;
  #clockProblem: ClockProblem | undefined;

  constructor({ core, directory, listener }: PresenceComponents, init: PresenceInit) {
    const { registry } = this;
    const { mesh, clock, rng, keys, decoding } = core;
    this.#core = core;
    this.local = new LocalAgents(core, registry, init);
    this.liveness = new NodeLiveness(core, listener);
    core.clocks.onStep = () => this.checkClocks();
    this.roll = new NodeStatusLog(core);
    this.envelopes = new EnvelopeService(
      { mesh, clock, rng, keys, decoding, clockAheadMsOf: (agent) => this.clockAheadMsOf(agent) },
      registry,
    );
    this.attachments = new AttachmentService(
      { core, registry, local: this.local, directory, listener },
      init,
    );
  }

  /** How far the clock of an agent's machine is ahead of this node's. */
  clockAheadMsOf(agent: string): number {
    return this.#core.clocks.aheadMsOf(this.registry.locate(agent as Did)?.node);
  }

  /** Call it when a neighbour has come or gone, or its clock has been measured. Tells the agents of a change. */
  checkClocks(neighbour?: NodeId): void {
    if (!this.#core.clocks.noteChange(neighbour)) return;

    const found = findClockProblem(this.#core);
    const known = this.#clockProblem;
    const hasDrifted = Math.abs((found.behindMs ?? 0) - (known?.behindMs ?? 0)) >= clockNoiseMs;
    if (found.problem === known?.problem && found.falseStepsMs === known?.falseStepsMs && !hasDrifted) return;

    this.#clockProblem = found.problem === undefined ? undefined : found;
    for (const agent of this.local.list()) sendClockProblem(agent, found);
  }

  /** Tells an agent of the current clock problem, if there is any. Call this when the agent has connected. */
  tellClockProblem(agent: LocalAgent): void {
    if (this.#clockProblem !== undefined) sendClockProblem(agent, this.#clockProblem);
  }

  /** Created at first use, because only a large mesh needs it. */
  get names(): NameLookup {
    this.#names ??= new NameLookup({ core: this.#core, local: this.local, attachments: this.attachments });
    return this.#names;
  }
}
