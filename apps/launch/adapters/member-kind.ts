/**
 * Common behaviour of external programs as workers: they offer for matching requests, and get a temporary folder for
 * each task.
 */

import {
  findOwnSkills,
  offerAsCoder,
  offerIfNamed,
  plainConfidence,
  reasonOf,
  repeatedTaskNotice,
  reportUnknown,
  sendOrReport,
  serveAsSkill,
  type TeamContent,
  unknownOutcomeReason,
  wakeShare,
} from '../../../client/internal.ts';
import type { Work, WorkHandler } from '../../../client/patterns/index.ts';
import { offerForAsks } from '../../../client/work/index.ts';
import { idempotentTag } from '../../../protocol/calls/index.ts';
import { isErrorNamed } from '../../../protocol/errors.ts';
import { limits } from '../../../protocol/limits.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import { atMostOnceVersion, effectsMark } from '../../../protocol/own-marks.ts';
import type { AgentKind, AgentSeat } from '../../host/agent-kind.ts';
import { notifyRequester, recordEnd, recordStart } from './interrupted-tasks.ts';
import { serveVotes } from './member-votes.ts';
import { withTaskFolder } from './task-folder.ts';
import type { OutsideWorker } from './worker-types.ts';

export type { OutsideWorker };

export interface MemberInit {
  /** The least similarity of a request for an offer. */
  readonly threshold: number;
  /** The same task always has the same result and no side effect, so askers may cache it. */
  readonly isPure?: boolean | undefined;
  /** The member changes nothing, so it answers every question that fits, and not only the questions that name it. */
  readonly isReadOnly?: boolean | undefined;
  /** The member repeats a task that a restart interrupted, and a check may have it repeat a part. */
  readonly isIdempotent?: boolean | undefined;
  /** Ballots run the program too. */
  readonly isVoter?: boolean | undefined;
}

export function kindOfMember(
  worker: OutsideWorker,
  can: readonly string[],
  { threshold, isPure = false, isVoter = false, isReadOnly = false, isIdempotent = false }: MemberInit,
): AgentKind {
  const { findObstacle } = worker;
  const hasEffects = !isPure && !isReadOnly;
  const impureName = hasEffects ? atMostOnceVersion : 'read-only';
  // Removing --pure changes the version, so answers that were cached until then are not reused.
  const version = { name: isPure ? 'pure' : impureName, trafficShare: 1 };
  return {
    name: worker.name.replaceAll(/[^\p{L}\p{N}_]+/gu, '-').slice(0, 48) || 'member',
    capabilities: can.map((text, at) => ({
      capability: `can-${at}`,
      text,
      version,
      ...(isIdempotent && { tags: [idempotentTag] }),
      ...(hasEffects && { guarantees: [effectsMark] }),
    })),
    // A follow-up such as "Use euros" resembles no capability, so a coding agent receives all requests.
    threshold: findObstacle === undefined ? threshold * wakeShare : 0,
    serve(seat) {
      const { agent, store, warn } = seat;
      const handler: WorkHandler = {
        async consider({ skills: called }) {
          const skills = await findOwnSkills(agent, called, threshold);
          if (skills.length === 0 && called.length > 0) return { refuse: 'nothing that I announced' };
          return { skills, confidence: plainConfidence, quality: plainConfidence };
        },
        async work(work) {
          // The program may have a provider of its own.
          await reportUnknown(agent);
          if (recordStart(seat, work)) {
            if (hasEffects && !isIdempotent) throw new Error(unknownOutcomeReason);
            notifyRequester(agent, work, repeatedTaskNotice);
          }
          return doTask(worker, work, seat).finally(() => recordEnd(seat, work));
        },
      };
      const service = serveAsSkill(agent, handler, {
        description: can[0] ?? worker.name,
        readOnly: !hasEffects,
        idempotent: isIdempotent || !hasEffects,
        concurrencyMax: worker.concurrencyMax,
        store,
        warn,
      });
      service.announce();
      let stopOffering: () => void;
      if (hasEffects) {
        stopOffering = offerIfNamed(agent);
      } else if (findObstacle === undefined) {
        stopOffering = offerForAsks(agent, threshold, isPure);
      } else {
        stopOffering = offerAsCoder(agent, threshold, { findObstacle, isBusy: () => !service.isIdle() });
      }

      const votes = serveVotes(worker, seat, isVoter);
      seat.onDrain(async () => {
        stopOffering();
        await Promise.all([votes.drain(), service.drain()]);
      });
      agent.on('error', (error) => isErrorNamed(error, 'unknown-reference') || warn(error.message));
      agent.on('message', ({ type, to, from, id: parent }) => {
        const content =
          'This agent accepts tasks, not messages. Send an award, or use send_message with as_task.';
        if (type === 'question' && to === agent.did) {
          void sendOrReport(agent, { type: 'answer', to: from, parent, content });
        }
      });
      return () => {
        stopOffering();
        votes.stop();
        service.stop();
      };
    },
  };
}

async function doTask(worker: OutsideWorker, work: Work, seat: AgentSeat): Promise<TeamContent> {
  const text = typeof work.content === 'string' ? work.content : JSON.stringify(work.content);
  seat.note(`works on: ${oneLine(text, 80)}`);
  try {
    const input = { files: work.attachments, from: work.from, outputCountMax: limits.attachmentsMax };
    const { value: content, attachments } = await withTaskFolder(seat.agent, input, (place) =>
      worker.work({ work, text, ...place }, seat),
    );
    if (content === '' && attachments.length === 0) throw new Error('it printed nothing and wrote no file');
    seat.note('is done');
    if (attachments.length === 0) return content;
    work.note({ attachments });
    const said = content || `Made ${attachments.map(({ name }) => name).join(', ')}.`;
    // The result of a contract-net task has no attachments field, so the files go into its content.
    if (work.skills.length === 0) return said;
    return { ...(typeof said === 'string' ? { text: said } : said), files: attachments };
  } catch (error) {
    seat.warn(work.signal.aborted ? 'was stopped during its task' : `failed: ${reasonOf(error)}`);
    throw error;
  }
}
