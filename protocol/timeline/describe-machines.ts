/** Describes the machines that are suspected, lost or back. Each node judges alone, and the first one is quoted. */
import { countOf } from '../formatting/count-of.ts';
import { type LoggedEvent, nameIn, type Sentence } from './entry.ts';
import { createRecentMap } from './recent-map.ts';

/** Within this time, the same verdict of another node is about the same failure. */
const sameFailureMs = 60_000;

const verdicts: Readonly<Record<string, { readonly severity: number; readonly what: string }>> = {
  'node-suspect': { severity: 1, what: 'is suspected' },
  'node-down': { severity: 1, what: 'is offline' },
  'node-lost': { severity: 2, what: 'is lost' },
};

export function createMachineDescriber(): (event: LoggedEvent) => readonly Sentence[] {
  const failures = createRecentMap<{ readonly severity: number; readonly atMs: number }>();

  function describeFailure(event: LoggedEvent): readonly Sentence[] {
    const { peer, atMs, node } = event;
    const { severity, what } = verdicts[event.kind]!;
    const known = failures.get(peer);
    if (known !== undefined && known.severity >= severity && atMs - known.atMs < sameFailureMs) return [];

    failures.set(peer, { severity, atMs });
    const who = `machine ${nameIn(event, peer)}`;
    return [{ kind: 'machine', who, what, detail: `it does not answer ${node}`, isFault: true }];
  }

  return (event) => {
    if (event.kind in verdicts) return describeFailure(event);

    const peers = (event.peers ?? [event.peer]) as readonly string[];
    if (event.kind !== 'nodes-down') {
      return peers
        .filter((peer) => failures.delete(peer))
        .map((peer) => ({ kind: 'machine', who: `machine ${nameIn(event, peer)}`, what: 'is back' }));
    }

    if (peers.every((peer) => failures.has(peer))) return [];
    for (const peer of peers) failures.set(peer, { ...verdicts['node-down']!, atMs: event.atMs });
    const who = countOf(Number(event.count), 'machine');
    const detail = `no answer to ${event.node} from ${peers.map((peer) => nameIn(event, peer)).join(', ')}`;
    return [{ kind: 'machine', who, what: 'are offline', detail, isFault: true }];
  };
}
