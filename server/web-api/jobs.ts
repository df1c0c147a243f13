/**
 * Jobs as a viewer may see them. The operator sees all jobs of this node, and other viewers see the jobs that they
 * started or belong to.
 */
import { createEd25519Keys } from '../../node/adapters/ed25519-keys.ts';
import { createSecureRng } from '../../node/adapters/secure-rng.ts';
import { type JobHead, type Observability, sumSpent } from '../../node/observability/index.ts';
import { hasRight } from '../../node/permissions/index.ts';
import type { Did, SpaceId } from '../../protocol/brand.ts';
import { AmpError } from '../../protocol/errors.ts';
import { viewJob } from '../../protocol/job/job-view.ts';
import type { JsonObject } from '../../protocol/json.ts';
import { longReferenceOf, unpackLong } from '../../protocol/long-content/index.ts';
import type { Envelope } from '../../protocol/messages.ts';
import { verifyCertificateFile } from '../verify-certificate.ts';
import type { JobStory, ShownJob } from './browser/api-types.ts';
import { findHoldUps } from './browser/blockers.ts';
import { createEntryReader } from './job-entries.ts';
import { loadOfAgent, nameOfNode } from './nodes.ts';
import type { PageViewer } from './person.ts';

export type JobViews = ReturnType<typeof openJobViews>;

const nearMax = 20;
/** How often the agents that block a job are recomputed for the job list. */
const standMs = 2_000;

/** Offers and costs are private messages to the requester. */
export function maySeeMessages(viewer: PageViewer, head: JobHead): boolean {
  return hasRight(viewer.access, 'operate') || viewer.agent === head.asker;
}

/** Having asked is not enough: an ask may name any space. */
function maySeeSpace(viewer: PageViewer, { space }: JobHead): boolean {
  return space !== undefined && (hasRight(viewer.access, 'operate') || viewer.isMember(space));
}

function maySeeJob(viewer: PageViewer, head: JobHead): boolean {
  return maySeeSpace(viewer, head) || (head.isAskedHere && maySeeMessages(viewer, head));
}

/** @throws AmpError AMP-2502, the same for a job that is not there and one that is not the viewer's. */
export function findVisibleJob({ journal }: Observability, viewer: PageViewer, id: string): JobHead {
  const head = journal.find(id);
  if (head !== undefined && maySeeJob(viewer, head)) return head;
  throw new AmpError(
    'AMP-2502',
    'This node has no such job for you. It may belong to another user, have been started at another node, or be too old.',
  );
}

export function openJobViews(observability: Observability) {
  const { peer, journal, store } = observability;
  const keys = createEd25519Keys({ store, rng: createSecureRng() });
  const stands = new WeakMap<JobHead, { atMs: number; progressAt: number; waitsFor: readonly string[] }>();
  const nearest = new WeakMap<JobHead, JobStory['near']>();
  const verified = new WeakMap<JobHead, Record<string, JobStory['certificates'][string]>>();
  const readEntries = createEntryReader(peer);
  const entriesOf = ({ space }: JobHead) => readEntries(space);
  const membersOf = ({ space = '' }: JobHead) => peer.spaces.machine.members(space as SpaceId)?.members ?? [];

  function standOf(head: JobHead) {
    const atMs = peer.nowMs();
    const known = stands.get(head);
    if (known !== undefined && atMs - known.atMs < standMs) return known;
    const entries = entriesOf(head);
    const view = viewJob(entries);
    const waitsFor = [...new Set(findHoldUps(view, entries, atMs).map(({ agent }) => agent))].map(
      (did) =>
        [...membersOf(head), ...peer.attachments()].find(({ agent }) => agent === did)?.name ?? did.slice(-8),
    );
    return stands.set(head, { atMs, progressAt: view.lastEntryAt, waitsFor }).get(head)!;
  }

  /** Other nodes do not report which agents a broadcast reached, so the nearest agents come from this node's index. */
  function findNear(head: JobHead): JobStory['near'] {
    if (!nearest.has(head)) {
      nearest.set(head, []);
      peer.capabilities.find(
        { text: head.query, limit: nearMax, similarityMin: 0 },
        head.asker as Did,
        undefined,
        ({ skills }) =>
          nearest.set(
            head,
            skills
              .flatMap(({ hits }) => hits)
              .map(({ agent, factors }) => ({ agent, similarity: factors.similarity })),
          ),
      );
    }
    return nearest.get(head)!;
  }

  function checkCertificates(head: JobHead, entries: readonly Envelope[]): JobStory['certificates'] {
    const known = verified.get(head) ?? {};
    verified.set(head, known);
    for (const entry of entries) {
      if (entry.type !== 'decided' || entry.id in known) continue;
      const checked = verifyCertificateFile(JSON.stringify(entry.certificate ?? {}), keys);
      known[entry.id] = {
        isValid: checked.ok,
        text: checked.ok ? checked.value.text : checked.refusal.message,
      };
    }
    return entries.length === 0 ? {} : known;
  }

  function tell(viewer: PageViewer, id: string): JobStory | { readonly isPending: true } {
    if (journal.find(id) === undefined && viewer.person?.asks.has(id)) return { isPending: true };
    const head = findVisibleJob(observability, viewer, id);
    const seesAll = maySeeMessages(viewer, head);
    const notes = journal.notesOf(head).filter(({ agent }) => seesAll || agent === viewer.agent);
    const entries = maySeeSpace(viewer, head) ? entriesOf(head) : [];
    const who: Record<string, JobStory['who'][string]> = {};
    function introduce(agent: string, name: string | undefined): void {
      if (name === undefined || agent in who) return;
      const node = peer.nodeOf(agent as Did);
      const isAway = node === undefined || loadOfAgent(peer, agent, node) === undefined;
      who[agent] = {
        name,
        node: node === undefined ? 'an unknown node' : nameOfNode(observability, viewer, node),
        isAway,
      };
    }
    introduce(head.asker, head.askerName);
    for (const { agent, name } of [...notes, ...(entries.length === 0 ? [] : membersOf(head))]) {
      introduce(agent, name);
    }
    for (const { from, name } of entries) introduce(from, name);
    const near = seesAll && head.isAskedHere ? findNear(head).filter(({ agent }) => !(agent in who)) : [];
    for (const { agent, name } of peer.attachments()) {
      if (near.some((match) => match.agent === agent)) introduce(agent, name);
    }
    const gaps = [
      head.detached !== undefined &&
        `This node saw only a part of this detached job. “ampmesh jobs show ${head.detached}” prints its state and total cost.`,
      !seesAll && 'Only the requester sees all offers and costs. You see your own.',
      seesAll &&
        !head.isAskedHere &&
        `This view shows only the offers and costs of this node’s agents. The job was started at ${who[head.asker]?.node ?? 'another node'}, and the web UI there shows all of them.`,
      journal.isFull(head) && `Only the first ${head.noteCount} offers and cost reports are counted.`,
    ].filter((gap) => gap !== false);
    return {
      head: { ...head, spent: {} },
      notes,
      entries,
      pooling: seesAll ? journal.poolingOf(head) : undefined,
      longIds: entries.filter(longReferenceOf).map((entry) => entry.id),
      who,
      approvals: hasRight(viewer.access, 'approve')
        ? peer.approvals
            .list()
            .filter(
              ({ space, work = space, from }) => work !== undefined && work === head.space && from in who,
            )
        : [],
      near,
      gaps,
      certificates: checkCertificates(head, entries),
      isMember: head.space !== undefined && viewer.isMember(head.space),
      mayStop: viewer.person?.asks.has(head.id) === true,
    };
  }

  return {
    tell,
    async readWhole(viewer: PageViewer, job: string, id: string) {
      const head = findVisibleJob(observability, viewer, job);
      const entry = maySeeSpace(viewer, head)
        ? entriesOf(head).find((envelope) => envelope.id === id)
        : undefined;
      if (entry === undefined) throw new AmpError('AMP-2502', 'The job has no such entry.');
      const { blobs } = await viewer.person!.agent();
      return unpackLong(
        { ...(entry as JsonObject), from: entry.from },
        { fetch: (sha256, from) => blobs.get({ sha256 }, from) },
      );
    },
    standOf,
    membersOf,
    // Omit jobs whose invitation a local agent never accepted, because this node gets no updates for them.
    list: (viewer: PageViewer) =>
      journal
        .list()
        .filter(
          (head) =>
            maySeeJob(viewer, head) &&
            (head.isAskedHere ||
              membersOf(head).some(({ agent }) => peer.nodeOf(agent as Did) === peer.self)),
        ),
    summarise(viewer: PageViewer, head: JobHead): ShownJob {
      const { id, query, askerName, detached, at, end, isAskedHere } = head;
      const spent = sumSpent(maySeeMessages(viewer, head) ? Object.values(head.spent) : []);
      const waitsFor = end === undefined && maySeeSpace(viewer, head) ? standOf(head).waitsFor : [];
      const space = maySeeSpace(viewer, head) ? head.space : undefined;
      return {
        id,
        space,
        query: query.slice(0, 200),
        askerName,
        detached,
        at,
        end,
        isAskedHere,
        spent,
        waitsFor,
      };
    },
  };
}
