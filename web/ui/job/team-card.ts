/** Shows which agents were chosen, rejected or silent, and why. The rules are those of `apps/jobs/job/requester/run-job.ts`. */
import { type JobRecord, sumSpent } from '../../../node/observability/job-record.ts';
import { drawSpent } from '../jobs-view.ts';
import { inPercent, shortly } from '../parts/format.ts';
import { badge, card, h3, pageLink, para, rowsTable, small } from '../parts/tags.ts';
import { useFirst } from '../parts/widgets.ts';
import type { JobMoment } from './job-snapshot.ts';
import { nameIn } from './steps.ts';

/** A requester's default minimum confidence for accepting an offer. */
const usualConfidenceMin = 0.2;
const nearText = (similarity: number) =>
  `Match of its skills with the question: ${inPercent(Math.max(0, similarity))}.`;

export function TeamCard({ moment }: { readonly moment: JobMoment }) {
  const { story, notes, offers, team, view, holdUps } = moment;
  const all = new Set([...offers, ...notes, ...story.near].map(({ agent }) => agent));
  const [others, more] = useFirst(
    [...all].filter((did) => !team.has(did)),
    5,
  );
  const who = (did: string) => [
    pageLink(`agents/${did}`, nameIn(story, did)),
    small(story.who[did] && `at ${story.who[did].node}`),
  ];
  const costOf = (did: string) =>
    drawSpent(sumSpent(notes.filter(({ agent }) => agent === did).map(({ spent }) => spent))) ||
    small('none reported');
  function stateOf(did: string) {
    if (holdUps.some(({ agent }) => agent === did)) return badge('warning', 'Delaying the job');
    if (holdUps.some(({ blocks }) => blocks.includes(did))) return badge('plain', 'Waiting');
    if (view.contributions.some(({ author }) => author === did)) return badge('good', 'Delivered');
    return view.gaveUps.some(({ agent }) => agent === did)
      ? badge('fault', 'Gave up')
      : badge('plain', 'Member');
  }
  return card(
    'Who was chosen, and why',
    team.size === 0
      ? para('quiet', 'Nobody so far.')
      : rowsTable(
          ['Agent', 'State', 'Why it was chosen', 'Model cost'],
          [...team].map((did) => [who(did), stateOf(did), explainChoice(moment, did), costOf(did)]),
        ),
    others.length > 0 && [
      h3('', 'Not in the team'),
      rowsTable(
        ['Agent', 'Why not', 'Model cost'],
        others.map((did) => [who(did), explainAbsence(moment, did), costOf(did)]),
      ),
    ],
    more,
  );
}

function rivalsOf({ offers }: JobMoment, own: JobRecord): readonly JobRecord[] {
  const isRival = (other: JobRecord) =>
    (own.suffices && other.suffices) || other.provides?.some((id) => own.provides?.includes(id));
  return offers.filter((other) => other.agent !== own.agent && isRival(other));
}

function explainChoice(moment: JobMoment, did: string) {
  const { story, offers, view, team } = moment;
  const offer = offers.find(({ agent }) => agent === did);
  const parts = view.requirements.filter(({ id }) => view.providers.get(id)?.some((one) => one === did));
  const what = shortly(
    parts.map(({ text }) => `“${text}”`).join(', ') || `“${offer?.text ?? 'to help'}”`,
    200,
  );
  if (offer === undefined || story.gaps.length > 0) return `It offered ${what}.`;
  const rivals = rivalsOf(moment, offer).map(
    ({ agent, confidence = 0 }) =>
      `${nameIn(story, agent)} (${inPercent(confidence)} sure, ${team.has(agent) ? 'in the team too' : 'passed over'})`,
  );
  const against =
    rivals.length === 0 ? 'Nobody else offered that.' : `Also offered by ${shortly(rivals.join(', '), 200)}.`;
  return [
    `It offered ${what}${offer.suffices ? ' as the whole answer' : ''} and was ${inPercent(offer.confidence ?? 0)} sure. ${against}`,
    offer.similarity !== undefined && small(nearText(offer.similarity)),
  ];
}

function explainAbsence(moment: JobMoment, did: string) {
  const own = moment.notes.filter(({ agent }) => agent === did);
  const find = (kind: JobRecord['kind']) => own.find((note) => note.kind === kind);
  const similarity = [...own, ...moment.story.near].find(
    (one) => one.agent === did && one.similarity !== undefined,
  )?.similarity;
  const [offer, declined] = [find('offer'), find('declined')];
  function why(): string {
    if (offer !== undefined)
      return `It offered, ${inPercent(offer.confidence ?? 0)} sure. ${explainPassing(moment, offer)}`;
    if (declined?.text !== undefined) return `It failed before it could offer: ${declined.text}`;
    if (declined !== undefined) return 'It evaluated the question and found it out of scope.';
    if (find('judging') !== undefined) return 'It started to evaluate the question and has made no offer.';
    if (find('heard') !== undefined) return 'It received the question and did not respond.';
    return find('asleep') === undefined
      ? 'No offer arrived. Only its own node knows whether it received the question.'
      : 'It was not notified, because the question does not match its skills.';
  }
  return [why(), similarity !== undefined && small(nearText(similarity))];
}

function explainPassing(moment: JobMoment, offer: JobRecord): string {
  const { story, offers, team, end } = moment;
  if ((offer.confidence ?? 0) < usualConfidenceMin)
    return `Offers below ${inPercent(usualConfidenceMin)} are not taken.`;
  if (team.size === 0) return 'No team is chosen yet.';
  if (end !== undefined && offer.at > end.at) return 'The job was over by then.';
  const alone = offers.find(({ agent, suffices }) => suffices && team.has(agent));
  if (alone !== undefined)
    return `${nameIn(story, alone.agent)} could answer alone${offer.suffices ? ' too, and ranked higher on confidence and track record' : ''}.`;
  const rival = rivalsOf(moment, offer).find(({ agent }) => team.has(agent));
  return rival === undefined
    ? 'The requester did not invite it.'
    : `${nameIn(story, rival.agent)} was preferred for the same part because it has a clearly better record in such jobs.`;
}
