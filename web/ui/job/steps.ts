/** A job as steps in time, each with the steps that led to it. */
import { readableText } from '../../../apps/jobs/answer/index.ts';
import type { JobRecord } from '../../../node/observability/job-record.ts';
import type { Did } from '../../../protocol/brand.ts';
import { describeAnswer } from '../../../protocol/decisions/approval-answer.ts';
import { speakerOf } from '../../../protocol/job/job-signals.ts';
import type { Envelope } from '../../../protocol/messages.ts';
import type { JobStory } from '../../../server/web-api/browser/api-types.ts';
import { doingOf } from '../../../server/web-api/browser/blockers.ts';
import { inPercent } from '../parts/format.ts';
import type { Tone } from '../parts/tags.ts';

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
  readonly tone: Tone;
  readonly causes: readonly string[];
  readonly entry?: Envelope;
}

type StepLabel = readonly [verb: string, tone: Tone, text?: string | undefined];

export const nameIn = ({ who }: JobStory, did: string) => who[did]?.name ?? `…${did.slice(-8)}`;

export function listSteps(story: JobStory): readonly JobStep[] {
  const { head, notes, entries } = story;
  const noted = new Map(notes.map(({ kind, agent, id }) => [`${kind} ${agent}`, id]));
  const authors = new Map(entries.map((entry) => [entry.id, speakerOf(entry, head.asker as Did).agent]));
  const steps: JobStep[] = [];
  function add(step: Omit<JobStep, 'verb' | 'tone' | 'text'>, told: StepLabel | undefined): void {
    // Clocks differ between machines, so clamp each step to the time of the question.
    if (told !== undefined)
      steps.push({
        ...step,
        at: Math.max(head.at, step.at),
        verb: told[0],
        tone: told[1],
        text: told[2] ?? '',
      });
  }
  add({ id: head.id, at: head.at, agent: head.asker, causes: [] }, ['asks', 'plain', head.query]);
  for (const note of notes) add({ ...note, causes: [head.id] }, labelNote(note));
  for (const entry of entries) {
    const agent = authors.get(entry.id)!;
    const { references = [], of, supersedes, concern, decision } = entry as Record<string, unknown>;
    const ballot =
      decision &&
      entries.find((one) => one !== entry && one.type === 'ballot' && one.decision === decision)?.id;
    const named = [...new Set([concern, supersedes, of, entry.parent, ballot, references].flat())].filter(
      (id): id is string => typeof id === 'string' && authors.has(id),
    );
    const others = new Set(named.map((id) => authors.get(id)!).filter((did) => did !== agent));
    const causes = [...named, noted.get(`offer ${agent}`) ?? head.id];
    add(
      { id: entry.id, at: entry.at, agent, causes, entry },
      labelEntry(entry, [...others].map((did) => nameIn(story, did)).join(', ')),
    );
  }
  for (const { id, at, from: agent, question, answer } of story.approvals) {
    if (!authors.has(id))
      add({ id, at, agent, causes: [noted.get(`offer ${agent}`) ?? head.id] }, [
        'asks for approval',
        'warning',
        question,
      ]);
    if (answer === undefined) continue;
    const { outcome, who, why } = describeAnswer(answer);
    const { verb, tone } = answerLabels[outcome];
    add({ id: `answer ${id}`, at: answer.at, agent, causes: [id] }, [verb + who, tone, why]);
  }
  return steps.sort((a, b) => a.at - b.at);
}

function labelNote({ kind, text, confidence = 0, similarity }: JobRecord): StepLabel | undefined {
  const near = similarity === undefined ? '' : `, skills match ${inPercent(similarity)}`;
  if (kind === 'offer') return [`offers (${inPercent(confidence)} sure${near})`, 'plain', text];
  return kind === 'declined' && text !== undefined ? ['fails before it can offer', 'fault', text] : undefined;
}

function labelEntry(entry: Envelope, others: string): StepLabel | undefined {
  const text = entry.type !== 'progress' && 'content' in entry ? readableText(entry.content ?? '') : '';
  const part = others === '' ? 'a part' : `the part of ${others}`;
  switch (entry.type) {
    case 'proposal':
    case 'build_on':
      return [others === '' ? 'contributes' : `builds on ${others}`, 'busy', text];
    case 'revise':
      return ['revises its part', 'busy', text];
    case 'concern':
      return [`raises a concern about ${part}`, 'warning', text];
    case 'review':
      if (entry.verdict === 'change') return [`wants a change to ${part}`, 'warning', text];
      return [
        entry.ext?.judged === true ? `accepts ${part}` : `(automatic) finds ${part} well-formed`,
        'good',
        text,
      ];
    case 'question':
      return ['asks the team', 'plain', text];
    case 'answer':
      return [`answers ${others}`, 'plain', text];
    case 'ballot':
      return [`calls a vote (${entry.rule})`, 'plain', `${entry.question} ${entry.options.join(' / ')}`];
    case 'decided':
      return ['announces the vote’s outcome', 'good', String(entry.outcome)];
    case 'escalate':
      return ['asks a person', 'warning', entry.question];
    case 'leave':
      return ['leaves', 'plain', entry.reason];
    case 'dissolve':
      return [
        entry.reason === 'asker' ? 'stops the job' : '(automatic) closes the job',
        'plain',
        entry.reason,
      ];
    case 'progress': {
      const gaveUp =
        typeof entry.content === 'object' && (entry.content.gaveUp as { reason?: unknown } | undefined);
      if (gaveUp)
        return ['gives its part up', 'fault', typeof gaveUp.reason === 'string' ? gaveUp.reason : ''];
      return doingOf(entry) === undefined ? undefined : ['reports', 'plain', doingOf(entry)];
    }
    default:
      return undefined;
  }
}
