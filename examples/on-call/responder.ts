/** Takes an incident from its alarm to its end. It chooses no remedy, and after a crash any replica continues its steps. */
import { defineAgent, type GraphClaim, type KeyedWork, type Self } from 'ampmesh';
import { Hypothesis, type Runbook, respond, type ServiceState } from './contracts.ts';
import { readHealth, remedyOf } from './evidence.ts';
import { describeHistory, now, type OpenIncident, report } from './open-incident.ts';
import { repair } from './repair.ts';
import { createAlarmStore } from './store-alarm.ts';
import { gatherHypotheses, holdVote } from './team.ts';

const alarmAmountMin = 5;
const alarmEveryMs = 10_000;
/** An incident that a person has is investigated again this often, because a source may have come back. */
const retryMs = 60_000;
/** For this long, the person is not paged again, and no remedy is proposed twice. */
const handoverMs = 3_600_000;

export function defineResponder(runbook: Runbook) {
  const storeAlarm = createAlarmStore(runbook);
  let raisedAt = -Infinity;

  return defineAgent({
    name: 'responder',
    onTrace: {
      [`alarm/${runbook.service}/`]: async ({ amount }, self) => {
        if (amount < alarmAmountMin || Date.now() < raisedAt + alarmEveryMs) return;
        raisedAt = Date.now();
        await storeAlarm(self, raisedAt);
      },
    },
    runOnce: ['onTrace'],
    skills: [respond.handle((alarm, self, work) => takeAlarm(self, runbook, alarm.raisedAt, work))],
  });
}

async function takeAlarm(self: Self, runbook: Runbook, raisedAt: number, work: KeyedWork<ServiceState>) {
  const { state } = work;
  if (work.key !== runbook.service) throw new Error(`This responder serves only ${runbook.service}`);
  if (raisedAt < state.closedAt) return 'part of an earlier incident';

  const sinceMs = Math.max(raisedAt - alarmEveryMs, state.closedAt);
  let health = await readHealth(self, runbook, sinceMs);
  if (health.symptom === undefined) {
    // A large fleet raises the alarm before any one machine has failed often.
    await self.sleep(1_000);
    health = await readHealth(self, runbook, sinceMs);
  }

  const { symptom, failing } = health;
  if (symptom === undefined) return 'no machine is seen to fail';

  const isKnown = state.handover?.symptom === symptom && raisedAt < state.handover.at + handoverMs;
  const handover = isKnown ? state.handover : undefined;
  if (handover && raisedAt < state.closedAt + retryMs) return 'a person has it';

  const id = `incident/${runbook.service}/${work.id}`;
  const incident = {
    self,
    runbook,
    id,
    symptom,
    failing,
    // A remedy that stays applied must not be proposed for the symptom that it has left.
    tried: state.handover && raisedAt < state.handover.at + handoverMs ? state.handover.tried : [],
    problems: new Set<string>(),
  };
  await report(incident, `opens ${id}: requests keep failing with "${symptom}" on ${failing.join(', ')}`);

  const outcome = await resolve(incident, state);
  const isOver = outcome === 'repaired' || outcome === 'recovered';
  if (!isOver && !handover) await page(incident);

  state.closedAt = await now(self);
  state.handover = isOver
    ? undefined
    : { symptom, at: handover?.at ?? state.closedAt, tried: incident.tried };
  await report(incident, `closes ${id}: ${outcome}`);
  return outcome;
}

async function resolve(incident: OpenIncident, { findings }: ServiceState) {
  const { self, runbook, symptom, tried } = incident;

  for await (const claims of gatherHypotheses(incident, findings[symptom])) {
    for (let remedy = await holdVote(incident, claims); remedy; remedy = await holdVote(incident, claims)) {
      tried.push(remedy);
      const [best] = claims
        .filter((claim) => remedyOf(claim) === remedy)
        .sort((a, b) => b.support - a.support);
      const outcome = await repair(incident, remedy, best!.text);
      if (outcome === 'no help') continue;
      if (outcome !== 'repaired') return outcome;

      findings[symptom] = { cause: best!.text, ...Hypothesis.parse(best!.value) };
      await self.graph.claim(`${remedy} repaired "${symptom}" of ${runbook.service}. ${best!.text}`);
      return outcome;
    }
  }
  return 'handed to a person';
}

async function page(incident: OpenIncident): Promise<void> {
  const { self, runbook, id, symptom, failing, tried, problems } = incident;
  const claims = await self.graph.query({ subject: id });
  const text = [
    `${runbook.service} fails with "${symptom}" on ${failing.join(', ')}. Proposed so far: ${tried.join(', ') || 'nothing'}.`,
    ...claims.map(describeClaim),
    ...problems,
    describeHistory(incident),
  ].join('\n');

  await report(incident, `pages a person: ${text}`);
  for (let attempt = 0; attempt < 3; attempt++) {
    try {
      return await self.step('page', () => runbook.page(text, id));
    } catch (error) {
      // To throw would forget which remedies were tried.
      await report(incident, `could not page: ${error}`);
      await self.sleep(5_000);
    }
  }
}

/** The graph counts only independent reviews, so those on the author's own node are not among them. */
function describeClaim({ support, dispute, text, value }: GraphClaim): string {
  const reviews =
    support + dispute === 0 ? 'Not checked on another node' : `${support} for, ${dispute} against`;
  return `${reviews}: ${JSON.stringify([text, value])}`;
}
