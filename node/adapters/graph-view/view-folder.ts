/** Opens, replaces and deletes the files of views. */
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { SpaceId } from '../../../protocol/brand.ts';
import { AmpError } from '../../../protocol/errors.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import type { OpenBody, StoredView, ViewFolder } from '../../runtime/graph/index.ts';
import { chainSchema, SqliteChains } from './sqlite-chains.ts';
import { entitySchema, SqliteEntities } from './sqlite-entities.ts';
import { groupSchema, SqliteGroups } from './sqlite-groups.ts';
import { relationSchema, SqliteRelations } from './sqlite-relations.ts';
import { SqliteTexts, textSchema } from './sqlite-texts.ts';
import { ViewDatabase } from './view-database.ts';

/** Raise it whenever the schema, the words of a text or the rules for a status change. Other versions are rebuilt. */
const version = 2;
/** Beside a view, this file makes the next start rebuild it. */
const distrustSuffix = '-distrusted';
/** SQLITE_CORRUPT and SQLITE_NOTADB. */
const damageCodes = [11, 26];

export interface SqliteViewFolder extends ViewFolder {
  close(): void;
}

/** @param onFatal is called if a view that is in use cannot be read or written. */
export function openViewFolder(folder: string, onFatal: (error: unknown) => void): SqliteViewFolder {
  const databases = new Map<SpaceId, ViewDatabase>();
  const fileOf = (space: SpaceId) => join(folder, `${space}.graph-view`);
  const distrust = (space: SpaceId) => writeFileSync(fileOf(space) + distrustSuffix, '', { mode: 0o600 });

  function close(space: SpaceId): void {
    databases.get(space)?.close();
    databases.delete(space);
  }

  function remove(space: SpaceId): void {
    close(space);
    for (const suffix of ['', '-wal', distrustSuffix]) rmSync(fileOf(space) + suffix, { force: true });
  }

  function connect(space: SpaceId): ViewDatabase {
    const database = new ViewDatabase(fileOf(space));
    databases.set(space, database);
    database.configure();
    return database;
  }

  function assemble(space: SpaceId, database: ViewDatabase, openBody: OpenBody): StoredView {
    const chains = new SqliteChains(database, () => distrust(space));
    const entities = new SqliteEntities(database, openBody);
    const commitAnd = (sql: string) => {
      database.commit();
      database.exec(sql);
    };

    return {
      chains,
      history: chains,
      graph: {
        entities,
        relations: new SqliteRelations(database),
        groups: (name) => new SqliteGroups(database, name),
      },
      texts: new SqliteTexts(database, entities),
      commit: () => database.commit(),
      scrub: () => commitAnd('PRAGMA wal_checkpoint(TRUNCATE)'),
      compact: () => commitAnd('VACUUM; PRAGMA wal_checkpoint(TRUNCATE)'),
      dropSuperseded: (author, epoch) => chains.dropSuperseded(author, epoch),
      close: () => close(space),
    };
  }

  function reopen(
    space: SpaceId,
    openBody: OpenBody,
    isUsable: (view: StoredView) => boolean,
  ): StoredView | undefined {
    if (!existsSync(fileOf(space)) || existsSync(fileOf(space) + distrustSuffix)) return undefined;

    try {
      const database = connect(space);
      if (database.value('PRAGMA user_version') !== version) return undefined;

      const view = assemble(space, database, openBody);
      return isUsable(view) ? view : undefined;
    } catch (error) {
      if (isDamage(error) || error instanceof SyntaxError) return undefined;
      throw error;
    }
  }

  function create(space: SpaceId, openBody: OpenBody): StoredView {
    remove(space);
    mkdirSync(folder, { recursive: true, mode: 0o700 });

    const database = connect(space);
    database.exec(`BEGIN; PRAGMA user_version = ${version};
      CREATE TABLE notes (name TEXT PRIMARY KEY, value) WITHOUT ROWID;
      ${chainSchema} ${entitySchema} ${relationSchema} ${groupSchema} ${textSchema}`);
    return assemble(space, database, openBody);
  }

  function fail(space: SpaceId, cause: unknown): AmpError {
    const file = fileOf(space);
    if (!isDamage(cause)) {
      return new AmpError('AMP-1301', `${file} could not be used: ${String(cause)}.`, { file }, cause);
    }

    distrust(space);
    return new AmpError(
      'AMP-1303',
      `${file} is damaged.`,
      { file },
      cause,
      'Start the node again. It rebuilds the file, and loses nothing.',
    );
  }

  return {
    has: (space) => existsSync(fileOf(space)),
    delete: remove,
    open(space, openBody, isUsable) {
      close(space);
      try {
        const view = reopen(space, openBody, isUsable) ?? create(space, openBody);
        databases.get(space)!.onError = (error) => onFatal(fail(space, error));
        return view;
      } catch (cause) {
        close(space);
        throw fail(space, cause);
      }
    },
    close() {
      for (const space of databases.keys()) close(space);
    },
  };
}

const isDamage = (error: unknown) => damageCodes.includes(Number(fieldsOf(error).errcode) & 0xff);
