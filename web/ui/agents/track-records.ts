/** What each agent and shared model is good at, on how much evidence, and how that estimate has developed. */
import type { ShownTrackRecord } from '../../../server/web-api/browser/api-types.ts';
import { inPercent } from '../parts/format.ts';
import { useNode } from '../parts/node-data.ts';
import { card, pageLink, rowsTable, small, tag } from '../parts/tags.ts';

const width = 120;
const height = 28;
/** A subject with less evidence would mostly show luck. */
const subjectEvidenceMin = 4.5;
/** Finished work and agreement with a majority do not show that an answer was right. */
const judgedSources = ['known', 'rating', 'correction', 'check'] as const;

/** Shows the track records. With `dids`, only that agent is shown, with all its subjects. */
export function TrackRecords({ dids }: { readonly dids: readonly string[] | undefined }) {
  const { value } = useNode<readonly ShownTrackRecord[]>('page/track-records', { pace: 'slow' });
  if (value === undefined) return null;
  const rows = value
    .filter(({ sources }) => judgedSources.some((source) => sources[source]))
    .filter((record) => dids === undefined || dids.includes(record.did!))
    .map(({ name, did: own, quality, evidence, sources, subjects, curve }) => [
      own === undefined ? [name, small('shared model')] : pageLink(`agents/${own}`, name),
      inPercent(quality),
      [
        String(Math.round(evidence)),
        small(
          Object.entries(sources)
            .map(([source, count]) => `${count} ${source}`)
            .join(', '),
        ),
      ],
      drawCurve(curve),
      subjects
        .filter(
          (subject) =>
            subject.evidence >= subjectEvidenceMin && (dids !== undefined || subject.quality >= quality),
        )
        .slice(0, dids === undefined ? 3 : undefined)
        .map((subject) => `${subject.subject} ${inPercent(subject.quality)}`)
        .join(', '),
    ]);
  return (
    rows.length > 0 &&
    card('Right answers', rowsTable(['Agent', 'Right', 'Evidence', 'Learning curve', 'Best at'], rows))
  );
}

/** The estimate starts at one half. */
function drawCurve(curve: readonly number[]) {
  const points = [0.5, ...curve].map((share, at) => `${(at * width) / curve.length},${(1 - share) * height}`);
  return tag('svg')(
    { width, height, role: 'img', 'aria-label': `From 50 % to ${inPercent(curve.at(-1)!)}` },
    tag('path')({ d: `M0 ${height / 2}h${width}`, stroke: 'currentColor', opacity: 0.2 }),
    tag('polyline')({ points: points.join(' '), fill: 'none', stroke: 'currentColor', 'stroke-width': 1.5 }),
  );
}
