/** The team's part of an incident: a coalition posts hypotheses, and a BFT vote chooses a remedy. */
import type { GraphClaim } from 'ampmesh/client';
import { type Finding, investigate, noRemedy } from './contracts.ts';
import { remedyOf } from './evidence.ts';
import { type OpenIncident, report } from './open-incident.ts';
import { postFinding } from './specialist.ts';

const timeoutMs = 60_000;
const reviewPollsMax = 10;

/** Yields all hypotheses after each of three rounds: the last finding, the best bidders, and then everybody else. */
export async function* gatherHypotheses(incident: OpenIncident, recalled: Finding | undefined) {
  const { self, runbook, id, symptom } = incident;
  const input = { id, symptom };

  async function skip(error: unknown): Promise<undefined> {
    incident.problems.add(String(error));
    await report(incident, `continues after: ${error}`);
  }

  if (recalled !== undefined) {
    await report(incident, `recalls that ${recalled.remedy} helped the last time`);
    yield awaitReviews(incident, [await self.step('recall', () => postFinding(self, input, recalled))]);
  }

  let members: string[] = [];
  if (runbook.teamSize > 0) {
    const seats = Array.from(
      { length: runbook.teamSize },
      (_, at) => [`opinion ${at + 1}`, investigate.with(input)] as const,
    );
    const goal = `Explain ${symptom}`;
    const team = await self.formCoalition({ goal, parts: Object.fromEntries(seats), timeoutMs }).catch(skip);

    members = [...new Set(Object.values(team?.workers ?? {}))];
    if (team) await report(incident, `has the findings of the winning bidders: ${members.join(', ')}`);
    yield awaitReviews(
      incident,
      Object.values(team?.results ?? {}).flatMap(({ claims }) => claims),
    );
  }

  const found = (await self.find(investigate.name).catch(skip)) ?? [];
  const others = found.filter(({ name, skill }) => skill === investigate.name && !members.includes(name));
  await report(incident, `asks the other specialists: ${others.map(({ name }) => name).join(', ')}`);
  const results = await Promise.all(
    // Any replica may answer, because the one that was found may have just died.
    others.map(({ did, instanceOf: to = did }) =>
      self.call(investigate, input, { to, timeoutMs }).catch(skip),
    ),
  );
  yield awaitReviews(
    incident,
    results.flatMap((result) => result?.claims ?? []),
  );
}

/** Gives the claims time to reach the voters. It polls, because a durable call gets no events. */
async function awaitReviews({ self, id }: OpenIncident, posted: readonly string[]) {
  for (let count = 1; ; count++) {
    const claims = await self.graph.query({ subject: id });
    const reviewed = claims.filter(({ support, dispute }) => support + dispute > 0).map((claim) => claim.id);
    if (count === reviewPollsMax || posted.every((one) => reviewed.includes(one))) return claims;
    await self.sleep(500);
  }
}

/** Returns the chosen remedy, if any. The options are always the runbook's own names. */
export async function holdVote(incident: OpenIncident, claims: readonly GraphClaim[]) {
  const { self, runbook, id, tried } = incident;
  const proposed = claims.map(remedyOf);
  const remedies = Object.keys(runbook.remedies).filter(
    (one) => proposed.includes(one) && !tried.includes(one),
  );
  if (remedies.length === 0) return undefined;

  const { voters } = runbook;
  const options = [...remedies, noRemedy];
  const vote = await self
    .decide({ question: `Choose the remedy for ${id}`, options, voters, rule: 'byzantine' })
    .catch(async (error) => void (await report(incident, `could not hold the vote: ${error}`)));
  if (vote === undefined) return undefined;

  const ballots = Object.entries(vote.ballots).map(([name, [choice = 'abstains']]) => `${name}: ${choice}`);
  await report(incident, `the BFT vote ends with ${vote.outcome} (${ballots.join(', ')})`);

  // The most votes are not enough if voters are missing.
  const votes = Object.values(vote.ballots).filter(([choice]) => choice === vote.outcome);
  return votes.length > voters.length / 2 ? remedies.find((one) => one === vote.outcome) : undefined;
}
