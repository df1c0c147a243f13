/** The node's recent timeline, as far as the viewer may see its events. */
import type { Observability } from '../../node/observability/index.ts';
import { authorize, maySeeEvent } from '../../node/permissions/index.ts';
import type { MeshEvent } from '../../node/runtime/core/index.ts';
import { presentEvent } from '../../node/runtime/present-event.ts';
import { AmpError } from '../../protocol/errors.ts';
import type { JsonObject } from '../../protocol/json.ts';
import { createDescriber, isRoutine, type TimelineEntry } from '../../protocol/timeline/index.ts';
import type { ShownTimeline } from './browser/api-types.ts';
import type { PageViewer } from './person.ts';

/** Each request describes these again, because a text may have been erased since. */
const eventsMax = 2_000;
const entriesMax = 400;

export function showTimeline({ peer }: Observability, viewer: PageViewer): ShownTimeline {
  const describe = createDescriber();
  const toEntries = (event: MeshEvent): readonly TimelineEntry[] =>
    maySeeEvent(viewer, event) ? describe(presentEvent(peer, event, viewer.access)) : [];

  const events = peer.events.since(peer.events.lastSeq - eventsMax, eventsMax);
  // Overview has the node's problems, with their remedies.
  const entries = events.flatMap(toEntries).filter((entry) => !isRoutine(entry) && entry.kind !== 'problem');
  const shown = entries.slice(-entriesMax);

  const mayDownload = authorize(viewer.access, 'GET /page/certificates/:id').ok;
  const certified = shown.flatMap(({ kind, topic = '' }) =>
    mayDownload && kind === 'outcome' && peer.decisions.find(topic) !== undefined ? topic : [],
  );
  const isCut = events.length === eventsMax || entries.length > entriesMax;
  const partialVotes = listPartialVotes(events).filter(({ id }) => shown.some(({ topic }) => topic === id));
  return { entries: shown, isCut, certified, partialVotes };
}

/** Only the requester's node logs the ballots of other nodes' agents. */
function listPartialVotes(events: readonly MeshEvent[]): ShownTimeline['partialVotes'] {
  return [...Map.groupBy(events, ({ decision }) => decision)].flatMap(([id, own]) => {
    const {
      'decision-opened': [opened] = [],
      'ballot-cast': cast = [],
      'ballot-received': received,
    } = Object.groupBy(own, ({ kind }) => kind);
    const seenCount = new Set(cast.map(({ agent }) => agent)).size;
    const voterCount = Number(opened?.voters);
    return received === undefined && seenCount < voterCount ? { id: String(id), seenCount, voterCount } : [];
  });
}

/** The file for `ampmesh certificate verify`. @throws AmpError AMP-1502 */
export function readCertificate({ peer }: Observability, vote: string): JsonObject {
  const outcome = peer.decisions.find(vote);
  if (outcome === undefined) throw new AmpError('AMP-1502', 'This node has no certificate of that vote.');
  return outcome.certificate;
}
