/** A job as steps in time. */
import { readableText } from '../../../apps/jobs/answer/index.ts';
import type { JobRecord } from '../../../node/observability/job-record.ts';
import type { Did } from '../../../protocol/brand.ts';
import { describeAnswer } from '../../../protocol/decisions/approval-answer.ts';
import { speakerOf } from '../../../protocol/job/job-signals.ts';
import type { Envelope } from '../../../protocol/messages.ts';
import type { JobStory } from '../../../server/web-api/browser/api-types.ts';
import { doingOf } from '../../../server/web-api/browser/blockers.ts';

export const answerLabels = {
  Approved: { verb: 'gets approval', tone: 'good' },
  Denied: { verb: 'is denied', tone: 'fault' },
  Withdrawn: { verb: 'withdraws its request', tone: 'plain' },
} as const;

export interface JobStep {
  readonly id: string;
  readonly at: number;
  readonly agent: string;
  readonly verb: string;
  readonly text: string;
  readonly entry?: Envelope;
}

type StepLabel = readonly [verb: string, text?: string | undefined];

export const nameIn = ({ who }: JobStory, did: string) => who[did]?.name ?? `…${did.slice(-8)}`;

export function listSteps(story: JobStory): readonly JobStep[] {
  const { head, notes, entries } = story;
  const authors = new Map(entries.map((entry) => [entry.id, speakerOf(entry, head.asker as Did).agent]));
  const steps: JobStep[] = [];
  function add(step: Omit<JobStep, 'verb' | 'text'>, told: StepLabel | undefined): void {
    // Clocks differ between machines, so clamp each step to the time of the question.
    if (told !== undefined) {
      steps.push({
        ...step,
        at: Math.max(head.at, step.at),
        verb: told[0],
        text: told[1] ?? '',
      });
    }
  }
  add({ id: head.id, at: head.at, agent: head.asker }, ['asks', head.query]);
  for (const note of notes) add(note, labelNote(note));
  for (const entry of entries) {
    const agent = authors.get(entry.id)!;
    const { references = [], of, supersedes, concern, decision } = entry as Record<string, unknown>;
    const ballot =
      decision &&
      entries.find(
        (envelope) => envelope !== entry && envelope.type === 'ballot' && envelope.decision === decision,
      )?.id;
    const named = [...new Set([concern, supersedes, of, entry.parent, ballot, references].flat())].filter(
      (id): id is string => typeof id === 'string' && authors.has(id),
    );
    const others = new Set(named.map((id) => authors.get(id)!).filter((did) => did !== agent));
    add(
      { id: entry.id, at: entry.at, agent, entry },
      labelEntry(entry, [...others].map((did) => nameIn(story, did)).join(', ')),
    );
  }
  for (const { id, at, from: agent, question, answer } of story.approvals) {
    if (!authors.has(id)) add({ id, at, agent }, ['asks for approval', question]);
    if (answer === undefined) continue;
    const { outcome, who, why } = describeAnswer(answer);
    const { verb } = answerLabels[outcome];
    add({ id: `answer ${id}`, at: answer.at, agent }, [verb + who, why]);
  }
  return steps.sort((a, b) => a.at - b.at);
}

function labelNote({ kind, text }: JobRecord): StepLabel | undefined {
  if (kind === 'offer') return ['offers', text];
  return kind === 'declined' && text !== undefined ? ['fails before it can offer', text] : undefined;
}

function labelEntry(entry: Envelope, others: string): StepLabel | undefined {
  const text = entry.type !== 'progress' && 'content' in entry ? readableText(entry.content ?? '') : '';
  const part = others === '' ? 'a part' : `the part of ${others}`;
  switch (entry.type) {
    case 'proposal':
    case 'build_on':
      return [others === '' ? 'contributes' : `builds on ${others}`, text];
    case 'revise':
      return ['revises its part', text];
    case 'concern':
      return [`raises a concern about ${part}`, text];
    case 'review':
      if (entry.verdict === 'change') return [`wants a change to ${part}`, text];
      return [entry.ext?.judged === true ? `accepts ${part}` : `(automatic) finds ${part} well-formed`, text];
    case 'question':
      return ['asks the team', text];
    case 'answer':
      return [`answers ${others}`, text];
    case 'ballot':
      return [`calls a vote (${entry.rule})`, `${entry.question} ${entry.options.join(' / ')}`];
    case 'decided':
      return ['announces the vote’s outcome', String(entry.outcome)];
    case 'escalate':
      return ['asks a person', entry.question];
    case 'leave':
      return ['leaves', entry.reason];
    case 'dissolve':
      return [entry.reason === 'asker' ? 'stops the job' : '(automatic) closes the job', entry.reason];
    case 'progress': {
      const gaveUp =
        typeof entry.content === 'object' && (entry.content.gaveUp as { reason?: unknown } | undefined);
      if (gaveUp) return ['gives its part up', typeof gaveUp.reason === 'string' ? gaveUp.reason : ''];
      return doingOf(entry) === undefined ? undefined : ['reports', doingOf(entry)];
    }
    default:
      return undefined;
  }
}
