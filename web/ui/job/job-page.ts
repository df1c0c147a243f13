/** The view of one job, live or at any earlier moment. */

import { h } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import { listTurns } from '../../../apps/jobs/answer/index.ts';
import { describeLacks } from '../../../protocol/job/verdict.ts';
import type { Envelope } from '../../../protocol/messages.ts';
import type { JobStory, ShownNow } from '../../../server/web-api/browser/api-types.ts';
import { TimeBar, usePlayer } from '../../widgets/index.ts';
import { draftAgain, drawReplyBox } from '../ask-form.ts';
import { ApprovalCard, drawInboxItem } from '../inbox-view.ts';
import { endBadge } from '../jobs-view.ts';
import { FileList, saveAs } from '../parts/agent-files.ts';
import { counted, durationText, momentText, shortly } from '../parts/format.ts';
import { Prose } from '../parts/markdown.ts';
import { callNode, doAct } from '../parts/node-calls.ts';
import { useNode } from '../parts/node-data.ts';
import {
  badge,
  button,
  div,
  failure,
  folded,
  h1,
  h3,
  li,
  loading,
  pageLink,
  para,
  small,
  tag,
  ul,
} from '../parts/tags.ts';
import { ActForm } from '../parts/widgets.ts';
import { drawGraph } from './job-graph.ts';
import { type JobMoment, momentOf } from './job-snapshot.ts';
import { drawCost, drawDecisions, drawStand } from './job-summary.ts';
import { StepList } from './step-list.ts';
import { listSteps, nameIn } from './steps.ts';

const titleChars = 160;

/** A long answer pushes the rest far down. */
const jumpTo = (words: string, selector: string) =>
  button(`↓ ${words}`, () => document.querySelector(selector)?.scrollIntoView(), 'slight');

export function JobPage({ now, id }: { readonly now: ShownNow; readonly id: string }) {
  const { value, error } = useNode<JobStory | { isPending: true }>(`page/jobs/${encodeURIComponent(id)}`, {
    pace: (told) => (told && 'head' in told && told.head.end ? 'usual' : 'live'),
  });
  const story = value !== undefined && 'head' in value ? value : undefined;
  if (story !== undefined) return h(StoryView, { now, told: story });
  return value === undefined || error !== undefined
    ? loading(error)
    : para('quiet', 'Your question is being sent, or is waiting for approval on this node.');
}

function StoryView({ now, told }: { readonly now: ShownNow; readonly told: JobStory }) {
  const { story, error } = useWholeStory(told);
  const { head } = story;
  const steps = useMemo(() => listSteps(story), [story]);
  const times = useMemo(() => [...story.entries, ...story.notes, ...steps].map(({ at }) => at), [story]);
  const lengthMs =
    times.reduce((last, at) => Math.max(last, at), Math.max(head.at, head.end?.at ?? now.nowMs)) - head.at;
  const { player, isLive, goLive } = useJobTime(lengthMs);
  const atMs = head.at + player.atMs;
  const moment = useMemo(
    () => momentOf(isLive ? story : { ...story, pooling: undefined }, atMs),
    [story, isLive, times.filter((at) => at <= atMs).length],
  );
  const isOpen = isLive && head.end === undefined;
  const drawn = useMemo(
    () => ({
      graph: drawGraph(moment, drawAnswer(moment, now.me.may.includes('ask'))),
      steps: h(StepList, {
        moment,
        steps: steps.filter(({ at }) => at <= atMs),
        speaker: isOpen && story.isMember ? now.me.did : undefined,
      }),
    }),
    [moment],
  );
  const offsets = steps.map(({ at }) => at - head.at);
  const question = moment.view.goal || head.query;
  const jobButton = (act: 'stop' | 'join' | 'delete', words: string) =>
    h(ActForm, { isQuiet: true, buttons: { [act]: words }, onSend: () => doAct({ act, job: head.id }) });
  const isAwaited = (did: string) => moment.holdUps.some(({ agent }) => agent === did);
  const awaited = now.approvals.filter(({ space, work = space, from }) =>
    work === undefined ? isAwaited(from) : work === head.space,
  );
  const files = head.files ?? [];
  const earlier = moment.view.team?.conversation ?? [];
  return [
    div(
      '',
      pageLink('jobs', '← Jobs'),
      h1('', shortly(question, titleChars)),
      div(
        'row',
        drawVerdict(moment),
        !isLive && badge('warning', 'An earlier moment'),
        para(
          'grow',
          small(
            `Asked by ${nameIn(story, head.asker)} at ${momentText(head.at)} · ${durationText(player.atMs)}`,
          ),
        ),
        moment.answer.text !== '' &&
          jumpTo('Answer', '[aria-label="The answer"], [aria-label="The answer so far"]'),
        moment.files.length > 0 && jumpTo('Files', '#files'),
        head.end !== undefined &&
          head.end.how !== 'moved' &&
          button('Ask again', () => draftAgain(question, files)),
        head.end !== undefined &&
          head.space !== undefined &&
          head.asker === now.me.did &&
          jobButton('delete', 'Delete on all nodes'),
        isOpen && story.mayStop && jobButton('stop', 'Stop the job'),
        isOpen &&
          !story.isMember &&
          story.entries.length > 0 &&
          now.me.may.includes('join') &&
          jobButton('join', 'Offer to join and review'),
      ),
      question.length > titleChars && folded('The whole question', para('said', question)),
      earlier.length > 0 &&
        folded(
          'Earlier in this conversation',
          earlier.map(({ role, text }) => para('said', small(`${role}: `), text)),
        ),
      files.length > 0 &&
        folded(
          counted(files.length, 'attached file'),
          h(FileList, { files: files.map((file) => ({ ...file, from: head.asker })) }),
        ),
      story.gaps.map((gap) => para('quiet', gap)),
      failure(error),
    ),
    div(
      'split job',
      drawn.graph,
      div(
        'stack',
        isOpen &&
          div(
            'stack urgent',
            awaited.map((approval) =>
              h(ApprovalCard, { key: approval.id, approval, nameOf: (did) => nameIn(story, did) }),
            ),
            now.inbox.filter(({ space }) => space !== undefined && space === head.space).map(drawInboxItem),
          ),
        (moment.end === undefined || moment.answer.text === '') && drawStand(moment, atMs, isLive),
        // The requester reports the cost of pooling later.
        moment.pooling === undefined && drawCost(moment),
        drawDecisions(moment, atMs),
        drawn.steps,
      ),
    ),
    div(
      `card row replay${isLive ? '' : ' past'}`,
      div(
        'grow',
        h(TimeBar, {
          player,
          lengthMs,
          previousMs: offsets.findLast((ms) => ms < player.atMs) ?? 0,
          nextMs: offsets.find((ms) => ms > player.atMs) ?? lengthMs,
        }),
      ),
      button('Now', goLive, isLive ? '' : 'primary'),
    ),
  ];
}

function drawVerdict({ end, answer }: JobMoment) {
  const lack = end?.how === 'complete' && describeLacks(answer);
  return lack ? badge('warning', lack) : endBadge(end);
}

function drawAnswer({ answer, files, end, view }: JobMoment, mayAsk: boolean) {
  if (view.goalId === undefined) return undefined;
  const turns = listTurns(view, answer.text);
  return tag('section')(
    { class: 'node busy', 'aria-label': end === undefined ? 'The answer so far' : 'The answer' },
    answer.text === ''
      ? para('quiet', end === undefined ? 'There is no answer yet.' : 'Nobody has contributed.')
      : h(Prose, { text: answer.text, files }),
    answer.open.length > 0 && [
      h3('', end === undefined ? 'Still open' : 'Unresolved'),
      ul(
        '',
        answer.open.map((line) => li('', end === undefined ? line.replace(' (nobody did it)', '') : line)),
      ),
    ],
    files.length > 0 && [h3({ id: 'files' }, 'Files'), h(FileList, { files })],
    answer.text !== '' &&
      para(
        'row',
        button('Save as Markdown', () => saveAs('answer.md', answer.text)),
      ),
    end !== undefined && mayAsk && answer.text !== '' && drawReplyBox(view.goalId, turns, view.files),
  );
}

/** A timeline player that follows the present until the user seeks, and follows again once it catches up. */
function useJobTime(lengthMs: number) {
  const playback = usePlayer(lengthMs, false, false);
  const [isLive, setLive] = useState(true);
  function seek(ms: number): void {
    playback.seek(ms);
    setLive(ms >= lengthMs);
  }
  useEffect(() => {
    if (!isLive && playback.atMs >= lengthMs) seek(lengthMs);
  }, [playback.atMs]);
  function toggle(way: -1 | 1): void {
    if (isLive) seek(way > 0 ? 0 : lengthMs - 1);
    playback.toggle(way);
  }
  return {
    isLive,
    goLive: () => seek(lengthMs),
    player: { ...playback, seek, toggle, atMs: isLive ? lengthMs : playback.atMs },
  };
}

/** Fetches the full content of each entry that the job's listing truncated. */
function useWholeStory(told: JobStory) {
  const [whole, setWhole] = useState<Readonly<Record<string, Envelope>>>({});
  const [error, setError] = useState<string>();
  const asked = useMemo(() => new Set<string>(), []);
  useEffect(() => {
    for (const id of told.longIds.filter((longId) => !asked.has(longId))) {
      asked.add(id);
      callNode(`page/jobs/${told.head.id}?entry=${id}`)
        .then((response) => response.json())
        .then((entry: Envelope) => setWhole((old) => ({ ...old, [id]: entry })))
        .catch(({ message }: Error) =>
          setError(`Only the beginning of a long contribution is shown. ${message}`),
        );
    }
  }, [told]);
  const story = useMemo(
    () => ({ ...told, entries: told.entries.map((entry) => whole[entry.id] ?? entry) }),
    [told, whole],
  );
  return { story, error };
}
