/**
 * The work of the built-in agents: pure functions from a request and files to a contribution.
 *
 * Each module decides by semantic similarity and file types whether it can help, and builds on other contributions when
 * they exist. The programs in the parent folder connect them to the mesh.
 *
 * @example
 * const part = outliers.work({
 *   intent: 'what stands out?', attachments: [csv], contributions: [], concerns: [],
 * });
 */
import { answer } from './answer.ts';
import { charts } from './charts.ts';
import { codeMetrics } from './code-metrics.ts';
import { convert } from './convert.ts';
import { correlations } from './correlations.ts';
import { csvProfile } from './csv-profile.ts';
import { groups } from './groups.ts';
import { outliers } from './outliers.ts';
import { report } from './report.ts';
import { statistics } from './statistics.ts';
import { entities } from './text/entities.ts';
import { keywords } from './text/keywords.ts';
import { quality } from './text/quality.ts';
import { summary } from './text/summary.ts';
import { trends } from './trends.ts';
import type { WorkModule } from './work.ts';

export { readTable, type Table } from '../../../apps/documents/files/table/table.ts';
export type {
  AttachmentFact,
  Concern,
  GivenFile,
  OutputFile,
  ReceivedContribution,
  WorkedPart,
  WorkInput,
  WorkModule,
} from './work.ts';

/** Every module of the data job, by name. */
export const workModules: readonly WorkModule[] = [
  answer,
  csvProfile,
  statistics,
  outliers,
  correlations,
  trends,
  groups,
  charts,
  keywords,
  summary,
  entities,
  quality,
  codeMetrics,
  convert,
  report,
];
export {
  answer,
  charts,
  codeMetrics,
  convert,
  correlations,
  csvProfile,
  entities,
  groups,
  keywords,
  outliers,
  quality,
  report,
  statistics,
  summary,
  trends,
};
