/** A specialist bids, posts hypotheses, checks those of the others, and votes. It believes only what it has queried itself. */
import { type Ballot, defineAgent, type Self } from 'ampmesh';
import { askLlm } from './ask-llm.ts';
import { type Finding, type Incident, investigate, noRemedy, type Runbook } from './contracts.ts';
import { hasRows, remedyOf, verify } from './evidence.ts';

export function defineSpecialist(name: string, runbook: Runbook) {
  const { symptoms, checks } = runbook.specialists[name]!;
  /** By incident. A specialist that wins several seats investigates once. */
  const running = new Map<string, Promise<{ claims: string[] }>>();

  return defineAgent({
    name,
    onBid({ goal }, self) {
      // With this wide gap, an expert takes every seat.
      const confidence = symptoms.test(goal) ? 0.8 : 0.2;
      self.log(`bids to investigate, with confidence ${confidence}`);
      return confidence;
    },

    skills: [
      investigate.handle((incident, self) => {
        const work = running.get(incident.id) ?? findCauses(self, runbook, checks, incident);
        running.set(incident.id, work);
        return work.finally(() => running.delete(incident.id));
      }),
    ],

    async onClaim(claim, self) {
      if (!claim.subject?.startsWith(`incident/${runbook.service}/`)) return undefined;
      const holds = await verify(self, runbook, claim);
      if (holds === undefined) return undefined;

      const stance = holds ? 'support' : 'dispute';
      self.log(`checks the sources, and ${stance}s "${claim.text}"`);
      return stance;
    },

    onBallot: (ballot, self) => chooseRemedy(self, runbook, ballot),
  });
}

async function findCauses(self: Self, runbook: Runbook, checks: readonly Finding[], incident: Incident) {
  const holds = await Promise.all(checks.map((check) => hasRows(self, runbook, check)));
  const findings = checks.filter((_, at) => holds[at]);
  if (findings.length === 0) findings.push(...(await askLlm(self, runbook, incident)));
  if (findings.length === 0) self.log('finds no cause in its field');

  return { claims: await Promise.all(findings.map((finding) => postFinding(self, incident, finding))) };
}

export function postFinding(self: Self, { id }: Incident, { cause, ...value }: Finding): Promise<string> {
  self.log(`claims "${cause}"`);
  // Claims with one subject and predicate would contest each other, but an incident can have several causes.
  return self.graph.claim(cause, { subject: id, predicate: `${self.name}: ${cause}`.slice(0, 60), value });
}

/** The first option for which a hypothesis holds. The question ends with the incident's id. */
export async function chooseRemedy(
  self: Self,
  runbook: Runbook,
  ballot: Pick<Ballot, 'question' | 'options'>,
) {
  if (!ballot.options.includes(noRemedy)) return undefined;
  const claims = await self.graph.query({ subject: ballot.question.split(' ').at(-1)! });

  for (const option of ballot.options) {
    for (const claim of claims) {
      if (remedyOf(claim) === option && (await verify(self, runbook, claim))) return option;
    }
  }
  return noRemedy;
}
