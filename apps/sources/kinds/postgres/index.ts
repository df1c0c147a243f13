/** Chosen tables and views of a PostgreSQL database. The asker's SQL never reaches its server. */
import type { SourceInput, SourceKind } from '../../source.ts';
import { openRelation } from './open-relation.ts';
import type { Relation } from './read-catalogue.ts';
import { scanRelations } from './scan-relations.ts';
import type { Server } from './session.ts';

export interface PostgresInput extends SourceInput {
  readonly kind: 'postgres';
  readonly server: Server;
  readonly relations: readonly Relation[];
}

export const postgresKind: SourceKind<PostgresInput> = {
  needsConsent: true,
  listTables: ({ server, relations }) =>
    relations.map((relation) => ({
      name: relation.name.replace('.', '_'),
      open: (hints) => openRelation(server, relation, hints),
    })),
  scan: ({ file, server, relations }, scan) => scanRelations(file, server, relations, scan),
};
