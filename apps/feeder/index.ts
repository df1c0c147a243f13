/**
 * Runs a skill over more inputs than one batch holds. It reads files lazily, feeds them to the mesh as shards, and writes
 * one file of results for each shard. It needs Node.js.
 *
 * @example
 *   const { id } = await startShardedRun(agent, { owner }, skill, { files, folder: 'out', onNote });
 *   const feeder = feedRun(agent, { owner }, id, onNote);
 *   await openRuns(agent, { owner }).follow(id).finally(feeder.stop);
 */
export { feedRun } from './feed-run.ts';
export { hasRunFolder, readShardFile } from './run-folder.ts';
export { startShardedRun } from './start-sharded-run.ts';
