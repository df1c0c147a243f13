/** How many machines have answered, and what they did not read. */
import { describeGapLines, describeMachines } from '../../../apps/sources/client/index.ts';
import { lacksData, type MeshCoverage } from '../../../protocol/sources/index.ts';
import { counted } from '../parts/format.ts';
import { icon } from '../parts/icons.ts';
import { div, folded, para, span, strong } from '../parts/tags.ts';

/** A view may rest on several requests. It shows the gaps of all, and the lowest number of machines. */
export function drawCoverage(result: string, ...given: readonly (MeshCoverage | undefined)[]) {
  const all = given
    .filter((coverage) => coverage !== undefined)
    .sort((a, b) => a.machines.answered - b.machines.answered);
  const gaps = all.flatMap((coverage) => coverage.gaps);
  const lacks = describeGapLines(gaps.filter(lacksData));
  const notes = describeGapLines(gaps.filter((gap) => !lacksData(gap)));

  return div(
    'coverage',
    para({ role: 'status' }, strong(result), ' ', all[0] && span('quiet', describeMachines(all[0]))),
    lacks.length > 0 &&
      div(
        'notice warning',
        icon('warning'),
        div(
          '',
          strong('Incomplete'),
          lacks.map((line) => div('', line)),
        ),
      ),
    notes.length > 0 &&
      folded(
        counted(notes.length, 'note'),
        notes.map((line) => para('quiet', line)),
      ),
  );
}
