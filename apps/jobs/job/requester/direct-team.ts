/** The requester's connections in a direct job: one call to each member that is needed, and the relay between them. */
import type { Agent, MissingAgent } from '../../../../client/connection/index.ts';
import { readMissingReason } from '../../../../client/internal.ts';
import type { Did } from '../../../../protocol/brand.ts';
import { AmpError } from '../../../../protocol/errors.ts';
import {
  directSkills,
  type JobCall,
  type JobReport,
  jobReportSchema,
  readUnsigned,
} from '../../../../protocol/job/direct.ts';
import type { JobMessage } from '../../../../protocol/job/messages.ts';
import type { JobOffer } from '../../../../protocol/job/offer.ts';
import type { MemorySpace } from '../memory-space.ts';
import { errorTextOf } from '../retry.ts';

/** How a member's call has ended. With `lost`, the member may have begun to work. */
export type MemberEnd = Omit<JobReport, 'stop'> & {
  readonly stop?: JobReport['stop'] | 'lost';
  readonly reason?: string;
  /** Set if the member has never replied. */
  readonly missing?: MissingAgent['reason'] | undefined;
};

interface DirectTeamInit {
  readonly deadlineAtMs: number;
  readonly traceparent: string;
  onMessage(from: Did, message: JobMessage): void;
  onEnd(member: JobOffer, end: MemberEnd): void;
}

/** The state of the requester's link to one member. */
interface Link {
  sentCount: number;
  members: string;
  /** The member has reported, so it knows the job. */
  isReady: boolean;
  isSending: boolean;
  readonly lost: AbortController;
}

/** A member is given up sooner than its lease ends, unless its process is only busy. */
const limits = { awayMsMax: 3_000, silenceMsMax: 15_000 } as const;
/** The job's own deadline ends the calls first. */
const graceMs = 10_000;
const memberTypes = new Set(['progress', 'proposal', 'build_on', 'revise', 'review', 'question', 'decided']);

const openCalls = new Set<{ readonly did: Did; readonly query: string }>();

/** The direct jobs of this process in which the agent works. Equal ones do not count, so that they meet at one lead. */
export function countOpenCalls(agent: Did, query: string): number {
  return [...openCalls].filter((call) => call.did === agent && call.query !== query).length;
}

export function createDirectTeam(agent: Agent, space: MemorySpace, init: DirectTeamInit) {
  const links = new Map<Did, Link>();
  const over = new AbortController();
  let relayTimer: ReturnType<typeof setTimeout> | undefined;

  function request(did: Did, { lost }: Link, skill: string, value: unknown, more = {}) {
    const timeoutMs = Math.max(0, init.deadlineAtMs - Date.now()) + graceMs;
    const signal = AbortSignal.any([over.signal, lost.signal]);
    return agent.calls.call(
      { skill, value, timeoutMs, signal, isIdempotent: true, ...limits, ...more },
      { replicas: () => [{ did }], byMail: async () => ({ stop: 'needs-space' }) },
    );
  }

  function takeNews(did: Did, link: Link) {
    const entries = space.log.slice(link.sentCount).filter(({ from }) => from !== did);
    const members = space.members().filter((member) => member !== agent.did);
    const isNews = entries.length > 0 || link.members !== String(members);
    Object.assign(link, { sentCount: space.log.length, members: String(members) });
    return isNews ? { space: space.id, members, entries } : undefined;
  }

  function receive({ agent: from, name }: JobOffer, given: unknown): JobReport {
    const report = jobReportSchema.parse(given);
    if (over.signal.aborted) return report;
    const entries = (report.entries ?? []).map((entry) =>
      readUnsigned(entry, { from, name, space: space.id as never }),
    );
    if (entries.some((entry) => !memberTypes.has(entry?.type ?? '') || entry?.to !== undefined)) {
      throw new Error('It has sent an invalid entry.');
    }
    space.add(entries.filter((entry) => entry !== undefined));
    for (const message of report.messages ?? []) init.onMessage(from, message);
    return report;
  }

  async function work(member: JobOffer, link: Link, asked: Omit<JobCall, 'space' | 'members' | 'entries'>) {
    function onItem(item: unknown): void {
      receive(member, item);
      link.isReady = true;
      scheduleRelay();
    }
    const value = { ...asked, ...takeNews(member.agent, link) };
    const { traceparent } = init;
    return receive(
      member,
      await request(member.agent, link, directSkills.job, value, { onItem, traceparent }),
    );
  }

  function relay(): void {
    relayTimer = undefined;
    for (const [did, link] of links) {
      const news = link.isReady && !link.isSending ? takeNews(did, link) : undefined;
      if (news === undefined) continue;
      link.isSending = true;
      request(did, link, directSkills.entries, news).then(
        () => {
          link.isSending = false;
          scheduleRelay();
        },
        (error: unknown) => link.lost.abort(error),
      );
    }
  }

  function scheduleRelay(): void {
    if (!over.signal.aborted) relayTimer ??= setTimeout(relay, 0);
  }

  const stopRelaying = space.onChange(scheduleRelay);
  return {
    has: (did: Did) => links.has(did),
    call(member: JobOffer, asked: Parameters<typeof work>[2]): void {
      const did = member.agent;
      const link = {
        sentCount: 0,
        members: '',
        isReady: false,
        isSending: false,
        lost: new AbortController(),
      };
      links.set(did, link);
      const open = { did, query: space.view().goal };
      openCalls.add(open);
      const toEnd = (error: unknown): MemberEnd => ({
        stop: error instanceof AmpError && error.facts.outcome === 'not-started' ? 'declined' : 'lost',
        reason: errorTextOf(error),
        missing: link.isReady ? undefined : readMissingReason(error),
      });
      void work(member, link, asked)
        .catch(toEnd)
        .then((end) => {
          link.isReady = false;
          openCalls.delete(open);
          if (!over.signal.aborted) init.onEnd(member, end);
        });
    },
    /** Cancels the calls that are still open. */
    stop(): void {
      stopRelaying();
      clearTimeout(relayTimer);
      over.abort(new Error('the job is over'));
    },
  };
}
