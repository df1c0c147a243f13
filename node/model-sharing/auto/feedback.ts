/** The router's recent completions, and the evidence that feedback on one of them gives. They are held in memory only. */
import * as z from 'zod';
import { accept, type Checked, refuse } from '../../../protocol/errors.ts';
import { groupAnswers, hasAnswer } from '../../../protocol/selection/index.ts';
import type { Access } from '../../permissions/index.ts';
import type { LearningService } from '../../runtime/reputation/index.ts';
import type { RoutedModel } from './list-candidates.ts';

export interface ModelReply {
  readonly model: RoutedModel;
  readonly answer: string;
}

export interface Served {
  /** The router's own id. */
  readonly id: string;
  readonly serverId: string | undefined;
  /** The hash of the caller's token; `undefined` for a built-in one. */
  readonly owner: string | undefined;
  readonly task: string;
  readonly text: string;
  readonly usesTopics: boolean;
  /** The delivered one first. */
  replies: readonly ModelReply[];
  /** Asks the models that have not replied. It holds the request, whose size is `requestBytes`. */
  explore: (() => Promise<readonly ModelReply[]>) | undefined;
  readonly requestBytes: number;
}

const feedbackSchema = z
  .object({ id: z.string(), score: z.number().min(0).max(1).optional(), answer: z.json().optional() })
  .refine(({ score, answer = null }) => {
    const hasScore = score !== undefined;
    const hasAnswer = answer !== null;
    return hasScore !== hasAnswer && answer !== '';
  });
type Feedback = z.infer<typeof feedbackSchema>;
type Entry = Served & { readonly bytes: number; feedback?: Feedback };

const keptMax = { count: 50_000, bytes: 128 * 2 ** 20 } as const;

export function createFeedback(learning: () => LearningService, onProblem: (problem: unknown) => void) {
  const byId = new Map<string, Entry>();
  const byServerId = new Map<string | undefined, Set<Entry>>();
  const exploring = new Set<Promise<void>>();
  let keptBytes = 0;

  function remember(served: Served): void {
    const chars = served.replies.reduce((sum, { answer }) => sum + answer.length, served.text.length);
    const entry = { ...served, bytes: 2 * chars + served.requestBytes };
    byId.set(entry.id, entry);
    byServerId.set(entry.serverId, (byServerId.get(entry.serverId) ?? new Set()).add(entry));
    keptBytes += entry.bytes;
    for (const oldest of byId.values()) {
      if (byId.size <= keptMax.count && keptBytes <= keptMax.bytes) break;
      byId.delete(oldest.id);
      keptBytes -= oldest.bytes;
      const same = byServerId.get(oldest.serverId)!;
      if (same.delete(oldest) && same.size === 0) byServerId.delete(oldest.serverId);
    }
  }

  /** Replaces the completion's record, and returns each model's score. */
  function record(entry: Entry) {
    const { id, task, text, usesTopics, replies } = entry;
    const members = gradeReplies(entry, entry.feedback!);
    learning().noteCompletion(id, { task, members, ...(usesTopics && { text }) });
    return Object.fromEntries(members.map(({ score = null }, at) => [replies[at]!.model.name, score]));
  }

  return {
    remember,
    /** Resolves when the other models have answered every request that was rated so far. */
    untilExplored: () => Promise.all(exploring),
    /** A built-in token may rate every completion, and any other token its own. Later feedback replaces earlier. */
    take(given: unknown, access: Access): Checked<object> {
      const feedback = feedbackSchema.safeParse(given).data;
      if (feedback === undefined) {
        return refuse(
          'AMP-1502',
          'Send the completion’s "id", and either a "score" from 0 to 1 or the right "answer".',
        );
      }
      const found = [byId.get(feedback.id) ?? [...(byServerId.get(feedback.id) ?? [])]]
        .flat()
        .filter(({ owner }) => access.hash === undefined || owner === access.hash);
      if (found.length > 1) {
        return refuse(
          'AMP-1502',
          'The model’s server gave this id to several completions. Send "ampmesh.id" instead.',
        );
      }
      const [entry] = found;
      if (entry === undefined) {
        return refuse(
          'AMP-2404',
          'This node has no such completion of ampmesh:auto. It keeps only the latest, and none from before a restart.',
        );
      }
      entry.feedback = feedback;
      const { explore } = entry;
      entry.explore = undefined;
      const scores = record(entry);
      const explored = explore?.()
        .then((more) => {
          entry.replies = [...entry.replies, ...more];
          record(entry);
        })
        .catch(onProblem)
        .finally(() => exploring.delete(explored!));
      if (explored !== undefined) exploring.add(explored);
      return accept({ id: entry.id, model: entry.replies[0]!.model.name, scores });
    },
  };
}

/**
 * A score also holds for the models that gave the same answer. If it is good, those with another answer were wrong,
 * unless the answers are free text, which may differ and still be right.
 */
function gradeReplies({ text, replies }: Served, { score, answer }: Feedback) {
  const groups = groupAnswers({ text }, replies, (reply) => reply.answer);
  const delivered = groups.find((group) => group.replies.includes(replies[0]!));
  const right = typeof answer === 'string' ? answer : JSON.stringify(answer);
  return replies.map((reply) => {
    const group = groups.find((answerGroup) => answerGroup.replies.includes(reply));
    const isDelivered = reply === replies[0] || (group !== undefined && group === delivered);
    const isRefuted = delivered?.isExact === true && group?.isExact === true && score! >= 0.5;
    let own: number | undefined;
    if (score === undefined) own = Number(hasAnswer({ text }, reply.answer, right));
    else if (isDelivered) own = score;
    else if (isRefuted) own = 0;

    let answer = -1;
    if (group !== undefined) answer = isDelivered ? 0 : 1 + groups.indexOf(group);

    return {
      agent: reply.model.agent,
      model: reply.model.name,
      skills: [],
      answer,
      ...(own !== undefined && { score: own }),
    };
  });
}
