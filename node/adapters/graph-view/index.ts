/**
 * The knowledge graph's view in SQLite, with one file for each large space. A file is derived from the signed log, and
 * is rebuilt if it is deleted.
 *
 * ```ts
 * const view = openViewFolder(join(data, 'graph'), onFatal).open(space, openBody, isUsable);
 * ```
 */
export { openViewFolder, type SqliteViewFolder } from './view-folder.ts';
