/** An in-memory space. Each agent receives the others' messages after a seeded delay. */

import type { Agent, AgentEvents, Delivered, Saying } from '../../../client/connection/agent-types.ts';
import { makeId } from '../../../client/connection/index.ts';
import { WorkTracker } from '../../../client/work-tracker.ts';
import type { Did } from '../../../protocol/brand.ts';
import { chooseWitnesses } from '../../../protocol/job/claims.ts';
import type { Envelope } from '../../../protocol/messages.ts';
import { RandomStream } from '../../../sim/clock/random.ts';

export interface FakeSpace {
  readonly id: string;
  readonly asker: Agent;
  readonly agents: readonly Agent[];
  /** Every message of the space, in send order. */
  readonly said: readonly Envelope[];
  /** Invite all agents and state the goal. */
  open(goal: string, requirements: readonly { id: string; text: string }[]): Promise<void>;
  /** Whatever is on its way does not arrive any more. */
  stop(): void;
}

export function createFakeSpace(told: { agents: number; seed: number; latencyMsMax: number }): FakeSpace {
  const id = makeId();
  const random = RandomStream.fromSeed(told.seed);
  const said: Envelope[] = [];
  const timers = new Set<ReturnType<typeof setTimeout>>();
  const dids = Array.from({ length: told.agents + 1 }, (_, at) => `did:key:z6Mk${told.seed}x${at}` as Did);
  const everyone = dids.map(createOne);
  const [asker, ...agents] = everyone.map((member) => member.agent) as [Agent, ...Agent[]];

  function createOne(did: Did) {
    const listeners = new Map<string, Set<(...facts: never[]) => void>>();
    const emit = (name: keyof AgentEvents, fact: unknown): void => {
      for (const listener of [...(listeners.get(name) ?? [])]) listener(fact as never);
    };
    const agent = {
      did,
      name: did.slice(-4),
      capabilities: [],
      work: new WorkTracker(did.slice(-4)),
      on(name: string, listener: (...facts: never[]) => void) {
        const known = listeners.get(name) ?? new Set();
        listeners.set(name, known.add(listener));
        return () => known.delete(listener);
      },
      async send(saying: Saying) {
        const message = {
          ...saying,
          id: saying.id ?? makeId(),
          from: did,
          at: Date.now(),
          name: did.slice(-4),
        };
        emit('sent', message);
        if (typeof saying.to !== 'string') said.push(message as unknown as Envelope);
        for (const other of everyone) {
          const isMeant = typeof saying.to === 'string' ? other.agent.did === saying.to : true;
          if (isMeant && other.agent.did !== did) deliver(other, message);
        }
        return message.id;
      },
      showRecords: () => undefined,
      askNode: async () => ({ items: dids.map((memberDid) => ({ did: memberDid, isOnline: true })) }),
    } as unknown as Agent;
    return { agent, emit };
  }

  function deliver(other: ReturnType<typeof createOne>, message: object): void {
    const timer = setTimeout(
      () => {
        timers.delete(timer);
        other.emit('message', message as Delivered);
      },
      random.between(1, told.latencyMsMax),
    );
    timers.add(timer);
  }

  return {
    id,
    asker,
    agents,
    said,
    async open(goal, requirements) {
      for (const member of everyone.slice(1)) {
        member.emit('message', {
          type: 'invite',
          id: makeId(),
          from: asker.did,
          space: id,
          goal,
          at: Date.now(),
        });
      }
      const members = dids.map((agent) => ({ agent, joinedAt: Date.now() }));
      for (const member of everyone) member.emit('members', { space: id, version: 1, members });
      await asker.send({
        type: 'broadcast',
        query: goal,
        job: true,
        requirements: [...requirements],
        context: { team: { witnesses: chooseWitnesses(dids.slice(1), asker.did) } },
        space: id,
      } as Saying);
    },
    stop() {
      for (const timer of timers) clearTimeout(timer);
    },
  };
}
