/** What readers would get from a folder, before it is shared. */
import type { SharePreview } from '../../server/service/preview-folder.ts';
import { counted } from './parts/format.ts';
import { div, folded, h3, li, para, pre, rowsTable, small, strong, tag, ul } from './parts/tags.ts';

export function drawPreview({
  target,
  audience,
  fileCount,
  files,
  withheld,
  logs,
  tables,
  history,
  gaps,
  waiting = [],
  unmatchedMasks = [],
}: SharePreview) {
  const list = (summary: string, lines: readonly string[]) =>
    lines.length > 0 &&
    folded(
      summary,
      ul(
        'code',
        lines.map((line) => li('', line)),
      ),
    );
  const findings = history?.findings ?? [];

  return tag('section')(
    { 'aria-label': 'Preview' },
    h3('', target),
    para(
      { role: 'status' },
      strong(audience?.join(', ') ?? 'Everybody in the mesh'),
      ' would read this. The preview has shared nothing.',
    ),
    gaps.map((gap) => para('notice warning', gap)),
    unmatchedMasks.map((mask) =>
      para(
        'notice warning',
        `The column of the mask ${mask} is missing. If it was renamed, mask its new name.`,
      ),
    ),
    waiting.length > 0 && [
      para(
        'notice warning',
        'These are withheld until you run "ampmesh access consent NAME" on this machine:',
      ),
      ul(
        'code',
        waiting.map(({ name, coverage }) => li('', coverage ? `${name}: ${coverage}` : name)),
      ),
    ],
    list(
      `${counted(fileCount, 'file')}${fileCount > files.length ? `, of which ${files.length} are listed` : ''}`,
      files.map(({ file }) => file),
    ),
    list(
      `${counted(withheld.length, 'file')} left out`,
      withheld.map(({ path, reason }) => `${path} ${reason}`),
    ),
    logs.length > 0 &&
      folded(
        counted(logs.length, 'log'),
        logs.map(({ name, sample }) => [small(name), pre('', sample)]),
      ),
    tables.map(({ name, file, columns, samples }) =>
      folded(
        `Table ${name} in ${file}`,
        div(
          { class: 'scroll', tabIndex: 0 },
          rowsTable(
            columns.map((column) => `${column.name}${column.isMasked ? ' (masked)' : ''}`),
            samples,
          ),
        ),
      ),
    ),
    history && para('', `History: ${counted(history.commitCount, 'commit')}.`),
    list(
      `${counted(findings.length, 'place')} in the history with masked credentials`,
      findings.map(({ file, commit, lineCount }) => `${file} in ${commit}: ${counted(lineCount, 'line')}`),
    ),
  );
}
