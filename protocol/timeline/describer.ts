/** Turns the events of one or more nodes into the entries of a timeline. */

import { fieldsOf } from '../fields-of.ts';
import { countOf } from '../formatting/count-of.ts';
import { createClaimDescriber } from './describe-claims.ts';
import { createMachineDescriber } from './describe-machines.ts';
import { createSpaceDescriber } from './describe-spaces.ts';
import { createVoteDescriber } from './describe-votes.ts';
import { describeWork } from './describe-work.ts';
import { type LoggedEvent, nameIn, type Sentence, type TimelineEntry } from './entry.ts';
import { createRecentMap } from './recent-map.ts';

/**
 * Pass it the events in the order of their times. Something that several nodes have logged is described once.
 * @param onOther gets the events whose kind is no part of the timeline
 */
export function createDescriber(
  onOther?: (event: LoggedEvent) => void,
): (event: LoggedEvent) => readonly TimelineEntry[] {
  const describeClaim = createClaimDescriber();
  const describeMachine = createMachineDescriber();
  const describeSpace = createSpaceDescriber();
  const describeVote = createVoteDescriber();
  /** The requester of each coalition. The id of a coalition is also that of its space. */
  const requesters = createRecentMap<string>();
  /** From earlier events, because a node forgets the agents that have left. */
  const names = createRecentMap<string>();

  function withKnownNames(event: LoggedEvent): LoggedEvent {
    const dids = [
      event.agent,
      event.asker,
      event.receiver,
      event.peer,
      event.peers,
      event.added,
      event.missing,
      event.postedFor,
    ];
    const known = dids.flat().flatMap((did) => (names.has(did) ? [[did, names.get(did)]] : []));
    return { ...event, names: { ...Object.fromEntries(known), ...fieldsOf(event.names) } };
  }

  function repeatsWorkStep({ space, from, type }: LoggedEvent): boolean {
    return requesters.get(space) === from && (type === 'broadcast' || type === 'dissolve');
  }

  function describe(event: LoggedEvent): readonly Sentence[] {
    switch (event.kind) {
      case 'work':
        if (event.step === 'goal' && typeof event.agent === 'string') {
          requesters.set(event.space, event.agent);
        }
        return describeWork(event);
      case 'decision-opened':
      case 'ballot-cast':
      case 'ballot-received':
      case 'decided':
        return describeVote(withKnownNames(event));
      case 'claim':
        return describeClaim(withKnownNames(event));
      case 'node-suspect':
      case 'node-lost':
      case 'node-back':
      case 'node-down':
      case 'node-up':
      case 'nodes-down':
      case 'nodes-up':
        return describeMachine(withKnownNames(event));
      case 'members':
        return describeSpace(withKnownNames(event));
      case 'space-entry':
        return repeatsWorkStep(event) ? [] : describeSpace(withKnownNames(event));
      case 'dead-letter': {
        const detail = `${event.reason} to ${nameIn(withKnownNames(event), event.receiver)}`;
        return [{ kind: 'routine', who: event.node, what: 'gives up on a message', detail }];
      }
      default: {
        const sentences = describeNotice(event);
        if (sentences.length === 0) onOther?.(event);
        return sentences;
      }
    }
  }

  return (event) => {
    const named = event.kind === 'peer-named' ? event.peer : event.agent;
    if (named !== undefined && typeof event.name === 'string') names.set(named, event.name);

    const topic = (event.kind === 'work' ? event.space : event.decision) as string | undefined;
    return describe(event).map((sentence) => ({ ...sentence, atMs: event.atMs, topic }));
  };
}

function describeNotice(event: LoggedEvent): readonly Sentence[] {
  const { node } = event;
  const name = String(event.name);
  switch (event.kind) {
    case 'agent-joined':
      return [{ kind: 'routine', who: name, what: `attaches to ${node}` }];
    case 'agent-left':
      return [{ kind: 'routine', who: name, what: `disconnects from ${node}` }];
    case 'agent-woken':
      return [
        { kind: 'routine', who: name, what: 'hears it', detail: `similarity ${event.similarity} on ${node}` },
      ];
    case 'agents-not-woken': {
      const agents = event.agents as readonly { readonly name: string; readonly similarity: number }[];
      const detail = agents.map((agent) => `${agent.name} ${agent.similarity}`).join(', ');
      return [{ kind: 'routine', who: node, what: 'leaves asleep', detail }];
    }
    case 'claims-omitted': {
      const what = 'omits further claims for up to a minute';
      return [{ kind: 'claim', who: node, what, detail: '"ampmesh graph history" lists all' }];
    }
    case 'events-missed': {
      const what = `no longer keeps ${countOf(Number(event.count), 'event')} that nobody read in time`;
      return [{ kind: 'problem', who: node, what }];
    }
    case 'problem':
      return [
        { kind: 'problem', who: node, what: 'has a problem', detail: String(event.what), isFault: true },
      ];
    default:
      return [];
  }
}
