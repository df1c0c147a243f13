/** How busy this node's agents are, told to the capability index whenever it changes: at most once a turn. */
import type { Did } from '../../../protocol/brand.ts';
import type { Envelope } from '../../../protocol/messages.ts';
import type { PeerCore } from '../core/index.ts';
import type { CapabilityService } from '../discovery/index.ts';
import type { PresenceModule } from '../presence/index.ts';
import { OpenTasks } from './open-tasks.ts';

export interface LoadServiceComponents {
  readonly core: PeerCore;
  readonly presence: PresenceModule;
  readonly capabilities: CapabilityService;
}

export class LoadService {
  readonly #parts: LoadServiceComponents;
  readonly #core: PeerCore;
  readonly #openTasks = new OpenTasks();
  #isDue = false;

  constructor(parts: LoadServiceComponents) {
    this.#parts = parts;
    this.#core = parts.core;
  }

  /** Tell the load now: an agent came or went. */
  update(): void {
    const away = this.#parts.presence.local.list().filter((agent) => agent.link === undefined);
    const busy = new Map(
      this.#parts.presence.local
        .list()
        .map(({ did }) => [did, this.givenTo(did)] as const)
        .filter(([, load]) => load > 0),
    );
    this.#parts.capabilities.setLoad(busy, new Set(away.map((agent) => agent.did)));
  }

  /** What this node's agents gave an agent to do and wait for, 0 to 1: known before its own node's beacon tells. */
  givenTo(agent: Did): number {
    return this.#openTasks.loadOf(
      agent,
      this.#parts.capabilities.capacityOf(agent),
      this.#core.clock.nowMs(),
    );
  }

  /** A message for a local agent, or from one. */
  see(envelope: Envelope, receiver: Did | undefined): void {
    const changed = this.#openTasks.see(envelope, receiver, this.#core.clock.nowMs());
    if (changed === undefined || this.#isDue || this.#parts.presence.local.get(changed) === undefined) return;
    this.#isDue = true;
    this.#core.turn.beforeCommit(() => {
      this.#isDue = false;
      this.update();
    });
  }
}
