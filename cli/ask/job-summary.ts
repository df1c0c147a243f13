/** Builds the object that `ask --json` prints and `job.json` stores. Field names are stable. */
import { type JobAnswer, type RecalledResult, reportTeam } from '../../client.ts';
import type { Did } from '../../protocol/brand.ts';

export function summariseJob(result: RecalledResult, intent: string, answer: JobAnswer) {
  const nameOf = (did: Did): string =>
    result.names.get(did) ?? (did === result.view.asker ? 'asker' : did.slice(-8));
  const team = reportTeam(result.view);
  return {
    intent,
    job: result.id,
    space: result.space,
    end: result.end,
    outcome: answer.outcome,
    lacks: answer.lacks,
    durationMs: result.durationMs,
    answer: answer.text,
    /** For a voted answer: the estimated probability that it is right, or `null` with too little evidence. */
    confidence: team?.vote?.confidence ?? null,
    team: team ?? null,
    remembered: result.remembered ?? null,
    similar: result.similar ?? [],
    notRemembered: result.notRemembered ?? null,
    open: answer.open,
    /** The bidders that were late or unreachable. */
    missing: result.missing ?? [],
    unmet: result.unmet,
    openConcernCount: result.openConcerns.length,
    outdated: result.outdated,
    spent:
      result.spent === undefined
        ? null
        : {
            ...result.spent,
            by: result.spent.by.map(({ agent, ...spent }) => ({ name: nameOf(agent), ...spent })),
          },
    offers: result.offers.map(({ name, confidence, similarity, offer, provides }) => ({
      name,
      confidence,
      similarity,
      offer,
      provides: provides.map((part) => part.id),
    })),
    contributions: result.contributions.map((contribution) => ({
      id: contribution.id,
      by: nameOf(contribution.author),
      type: contribution.type,
      content: contribution.content,
      meets: contribution.meets,
      buildsOn: contribution.references
        .map((id) => result.view.contributions.find((other) => other.id === id))
        .map((other) => (other === undefined ? undefined : nameOf(other.author)))
        .filter((name) => name !== undefined),
      reviewedBy: contribution.judgedBy.map(nameOf),
      files: contribution.attachments.map((file) => file.name),
    })),
    context: result.context.map(({ agent, score }) => ({
      name: nameOf(agent),
      score: Math.round(score * 1_000) / 1_000,
    })),
    coordinator: team?.leads.at(-1) ?? result.context.map(({ agent }) => nameOf(agent))[0],
    deliverable:
      result.deliverable === undefined
        ? null
        : {
            by: nameOf(result.deliverable.author),
            files: result.deliverable.attachments.map((file) => file.name),
          },
  };
}
