/** One person's conversations: asking, following, rating, correcting and deleting. */
import * as z from 'zod';
import {
  correctAnswer,
  correctionPrefix,
  publishGap,
  removeNote,
  withdrawnNotice,
} from '../../../apps/documents/client/index.ts';
import { mediaTypeOfName } from '../../../apps/documents/files/attachments.ts';
import { rateAnswer } from '../../../apps/jobs/cache/index.ts';
import { type AgentStore, makeId, reasonOf } from '../../../client/connection/index.ts';
import { moderateSpace } from '../../../client/space/index.ts';
import type { MeshPeer } from '../../../node/runtime/mesh-peer.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { askOptions, pickAskOptions } from '../../../protocol/job/ask-options.ts';
import type { Evidence, Turn } from '../../../protocol/job/messages.ts';
import { limits } from '../../../protocol/limits.ts';
import * as f from '../../../protocol/message-fields.ts';
import { oneLine } from '../../../protocol/models/fence.ts';
import type { Delegate } from '../../callers/delegate.ts';
import type { ChatHead } from '../browser/chat-types.ts';
import { questionClosed } from '../open-questions.ts';
import { readBuildWish } from './build-turn.ts';
import { type KeptTurn, openChatStore, restoreTurn } from './chat-store.ts';
import { interruption, type RunningTurn, runTurn } from './run-turn.ts';

const chat = f.messageId;
const askAct = z.object({
  act: z.literal('ask'),
  /** Absent for the first question of a conversation. */
  chat: chat.optional(),
  question: z.string().trim().min(1).max(20_000),
  files: z
    .array(f.fileReference.omit({ mediaType: true }))
    .max(limits.attachmentsMax)
    .default([]),
  folders: z.array(z.string().max(200)).min(1).max(64).optional(),
  ...askOptions,
  /** Replaces the last question and its answer. */
  isRevision: z.boolean().optional(),
  /** The client shows the turn's `questions`. Otherwise skills get no answer. */
  takesQuestions: z.boolean().optional(),
});
const turnAct = z.discriminatedUnion('act', [
  z.object({ act: z.literal('rate'), chat, turn: f.messageId, rating: z.enum(['good', 'bad']) }),
  z.object({ act: z.literal('correct'), chat, turn: f.messageId, text: z.string() }),
  z.object({ act: z.literal('publish-gap'), chat, turn: f.messageId }),
]);
export const chatActSchema = z.discriminatedUnion('act', [
  askAct,
  turnAct,
  /** Removes the person's correction or published gap. */
  z.object({ act: z.literal('withdraw'), note: f.messageId }),
  /** Answers a skill's question. An empty text declines. */
  z.object({ act: z.literal('reply'), chat, question: z.string().max(200), text: z.string().max(16_000) }),
  z.object({ act: z.enum(['stop', 'delete']), chat }),
  z.object({ act: z.literal('pin'), chat, isPinned: z.boolean() }),
  z.object({ act: z.literal('rename'), chat, title: z.string().trim().min(1).max(200) }),
]);
export type ChatAct = z.input<typeof chatActSchema>;

const most = { chats: 2_000, turns: 100, running: 16 } as const;
const titleChars = 80;

/** `asks` are the person's running jobs, which the job page can stop too. */
export function openChats(
  peer: MeshPeer,
  rows: AgentStore,
  delegate: Delegate,
  asks: Map<string, AbortController>,
) {
  const store = openChatStore(rows);
  const running = new Map<string, RunningTurn>();
  let isClosed = false;

  /** A running turn is as it was stored at its start. */
  async function listTurns(id: string): Promise<KeptTurn[]> {
    const agent = await delegate.agent();
    const restore = (turn: KeptTurn): KeptTurn | Promise<KeptTurn> =>
      turn.state === 'running' && running.get(id)?.current().id !== turn.id
        ? { ...turn, state: 'failed', error: interruption }
        : restoreTurn(peer, agent, turn);
    return Promise.all(store.listTurns(store.find(id).id).map(restore));
  }

  async function ask(
    wanted: z.infer<typeof askAct>,
    nodeFlags: readonly string[] | undefined,
    mayApprove: boolean,
  ) {
    const { chat: id, question, files, folders, isRevision } = wanted;
    const agent = await delegate.agent();
    const earlier = id === undefined ? [] : await listTurns(id);
    const head = id === undefined ? { id: makeId(), title: oneLine(question, titleChars) } : store.find(id);
    const refusal =
      (running.has(head.id) && 'Wait for the answer, or stop it.') ||
      (asks.size >= most.running &&
        `You already have ${most.running} running jobs. Wait for one, or stop it.`) ||
      (earlier.length >= most.turns && `A conversation can have ${most.turns} questions. Start a new one.`) ||
      (id === undefined &&
        store.list().length >= most.chats &&
        `You have ${most.chats} conversations. Delete some.`);
    if (refusal) throw new AmpError('AMP-1203', refusal);
    const build = readBuildWish(question, earlier.at(-1));
    if (build !== undefined && nodeFlags === undefined) {
      throw new AmpError(
        'AMP-1212',
        'A build runs code on this node’s machine. To start one here, sign in with "ampmesh open" on that machine. On your own machine, run "ampmesh build".',
      );
    }
    if (build !== undefined && files.length > 0) {
      throw new AmpError('AMP-1502', 'A build cannot use attachments. Put what it needs into the goal.');
    }
    const attached = files.map((file) => ({ ...file, mediaType: mediaTypeOfName(file.name) }));
    const turn: KeptTurn = {
      id: makeId(),
      at: Date.now(),
      question,
      files: attached,
      folders,
      state: 'running',
      steps: [],
      askOptions: pickAskOptions(wanted),
      build,
      isRevision: isRevision && earlier.length > 0,
    };
    const current = [...earlier, turn].filter((_, at, all) => all[at + 1]?.isRevision !== true);
    const allFiles = new Map(current.flatMap((keptTurn) => keptTurn.files).map((file) => [file.name, file]));
    if (allFiles.size > limits.attachmentsMax) {
      throw new AmpError(
        'AMP-1502',
        `A conversation can have ${limits.attachmentsMax} files. Start a new one.`,
      );
    }
    store.put({ ...head, at: turn.at });
    store.putTurn(head.id, turn);
    const run = runTurn(peer, agent, turn, {
      conversation: current.flatMap(toTurns),
      files: [...allFiles.values()],
      chat: head.id,
      nodeFlags: nodeFlags ?? [],
      takesQuestions: wanted.takesQuestions === true,
      mayApprove,
    });
    running.set(head.id, run);
    asks.set(turn.id, run.stop);
    run.ended
      .then((last) => {
        running.delete(head.id);
        asks.delete(turn.id);
        if (!isClosed) store.putTurn(head.id, last);
      })
      .catch(delegate.onProblem);
    return { chat: head.id };
  }

  /** The conversation is deleted even if a job cannot be erased. The result says so, and that attachments remain. */
  async function remove(id: string) {
    await stop(id);
    const turns = store.listTurns(store.find(id).id);
    const spaces = turns.flatMap(({ space }) => space ?? []);
    const agent = await delegate.agent();
    store.remove(id);
    const erase = (space: string) =>
      moderateSpace(agent, space)
        .erase()
        .then(({ unheard }) => (unheard.length > 0 ? 'a node is offline' : undefined), reasonOf);
    const problem = (await Promise.all(spaces.map(erase))).find((failure) => failure !== undefined);
    const warnings = [
      problem && `Deleted here, but its jobs may remain on other nodes: ${problem}.`,
      // Files are stored by hash, so another conversation or job may use the same one.
      turns.some(({ files }) => files.length > 0) &&
        'The deleted conversation’s attachments remain on the nodes that stored them. An operator can limit how long with the setting keepFilesDays.',
    ];
    return { warning: warnings.filter(Boolean).join(' ') || undefined };
  }

  function reply(id: string, question: string, text: string): void {
    const run = running.get(id);
    if (run === undefined) throw questionClosed();
    run.reply(question, text);
  }

  async function stop(id: string): Promise<void> {
    running.get(id)?.stop.abort();
    await running.get(id)?.ended;
  }

  async function respond(wanted: z.infer<typeof turnAct>): Promise<void> {
    const agent = await delegate.agent();
    const turn = (await listTurns(wanted.chat)).find(({ id }) => id === wanted.turn);
    if (turn?.answer?.basis === undefined) throw new AmpError('AMP-2503', 'This question has no answer.');
    const { answer, job = '', space = '' } = turn;
    const rated = { id: job, space, contributions: answer.authors.map((author) => ({ author })) };
    if (wanted.act === 'correct') await rateAnswer(agent, rated, 0, undefined, 'correction');
    if (wanted.act === 'rate') {
      await rateAnswer(agent, rated, wanted.rating === 'good' ? 1 : 0);
      return store.putTurn(wanted.chat, { ...turn, rating: wanted.rating });
    }
    const { notes, unanswered } = await (wanted.act === 'correct'
      ? correctAnswer(agent, turn.answer.basis, wanted.text)
      : publishGap(agent, turn.question, turn.folders));
    const owners = [...new Set(notes.map(({ name }) => name))].join(', ');
    const receipt = [
      wanted.act === 'correct'
        ? `Your correction is saved. Later answers from the folder “${owners}” get it as a source.`
        : `The owners of “${owners}” can now see that this answer is missing.`,
      ...unanswered.map(({ name, reason }) => `It did not reach ${name}: ${reason}.`),
    ].join(' ');
    // A correction may quote the private answer.
    const correction = wanted.act === 'correct' && !turn.isPrivate ? wanted.text : undefined;
    store.putTurn(wanted.chat, { ...turn, receipt, note: notes[0] && { id: notes[0].id, correction } });
  }

  async function withdraw(id: string): Promise<void> {
    const { notes, unanswered } = await removeNote(await delegate.agent(), id);
    const reasons = unanswered.map(({ name, reason }) => `${name}: ${reason}`).join('; ');
    const absent = 'No shared folder has it. If its folder is no longer shared, share it and withdraw again';
    if (notes.length === 0) throw new AmpError('AMP-1521', `It was not withdrawn. ${reasons || absent}.`);
    const receipt = reasons === '' ? 'Withdrawn.' : `Withdrawn, but not from every folder. ${reasons}.`;
    const isUsed = ({ version }: Evidence) => version === `${correctionPrefix}${id}`;
    const mark = (source: Evidence) => (isUsed(source) ? { ...source, notices: [withdrawnNotice] } : source);
    for (const head of store.list()) {
      for (const turn of store.listTurns(head.id)) {
        const { note, answer } = turn;
        if (note?.id === id) {
          store.putTurn(head.id, { ...turn, receipt, note: reasons === '' ? undefined : { id } });
        } else if (answer?.sources.some(isUsed)) {
          store.putTurn(head.id, { ...turn, answer: { ...answer, sources: answer.sources.map(mark) } });
        }
      }
    }
  }

  return {
    find: store.find,
    listTurns,
    running: (id: string) => running.get(id),
    listQuestions: () =>
      [...running].flatMap(([id, run]) =>
        (run.current().questions ?? []).map((question) => ({ ...question, chat: id })),
      ),
    /** Private answers are not stored, so only their questions are searched. */
    list(sought: string): readonly ChatHead[] {
      const has = (text = '') => text.toLowerCase().includes(sought.toLowerCase());
      return store
        .list()
        .filter(
          ({ id, title }) =>
            has(title) || store.listTurns(id).some((turn) => has(turn.question) || has(turn.answer?.body)),
        )
        .map((head) => ({ ...head, ...(running.has(head.id) && { isRunning: true }) }));
    },
    /** `nodeFlags` let a command reach the node. Without them, the person may start no build. */
    perform(
      wanted: z.infer<typeof chatActSchema>,
      nodeFlags?: readonly string[],
      mayApprove = false,
    ): unknown {
      if (wanted.act === 'ask') return ask(wanted, nodeFlags, mayApprove);
      if (wanted.act === 'reply') return reply(wanted.chat, wanted.question, wanted.text);
      if (wanted.act === 'rename') return store.put({ ...store.find(wanted.chat), title: wanted.title });
      if (wanted.act === 'pin') return store.put({ ...store.find(wanted.chat), isPinned: wanted.isPinned });
      if (wanted.act === 'withdraw') return withdraw(wanted.note);
      if ('turn' in wanted) return respond(wanted);
      return wanted.act === 'stop' ? stop(wanted.chat) : remove(wanted.chat);
    },
    close(): void {
      isClosed = true;
      for (const run of running.values()) run.stop.abort(interruption);
    },
  };
}

function toTurns({ question, answer }: KeptTurn): readonly Turn[] {
  if (answer === undefined) return [];
  const { text, privateOwners } = answer;
  return [
    { role: 'user', text: question },
    { role: 'assistant', text, ...(privateOwners && { privateOwners }) },
  ];
}
