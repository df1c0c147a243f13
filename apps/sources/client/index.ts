/**
 * Asks the sources of a mesh: logs, databases, history, commands and code. It runs in a browser, and imports no kind.
 *
 * @example
 * const { rows, coverage } = await connectSources(agent).query({
 *   sql: 'SELECT count(*) FROM requests WHERE status = 500',
 *   whole: true,
 * });
 */
export { askSource, type SourceAnswer } from './ask-source.ts';
export { admitRequester } from './call-code-source.ts';
export { describeCatalogue } from './catalogue.ts';
export { citeRecords, groupRecords, narrowToRows } from './cite-records.ts';
export { describeGapLines, describeMachines, describeSources } from './describe-coverage.ts';
export { describeSchema } from './describe-schema.ts';
export { fanOut } from './fan-out.ts';
export { foldPeers } from './fold-peers.ts';
export { listOpenAssistants } from './list-assistants.ts';
export {
  idOf,
  listSources,
  nodeOf,
  type Source,
  type SourceAccess,
  type Unanswered,
} from './list-sources.ts';
export { connectSources } from './operations.ts';
export { citeResult, leadQueryTool, noteCoverage } from './query-tool.ts';
export { rankChanges } from './rank-changes.ts';
export { searchSources } from './search-sources.ts';
export { sourceTools } from './source-tools.ts';
