/** An agent without an LLM that serves chosen tables of a PostgreSQL database. */

import type { AudienceRule } from '../../../protocol/privacy/index.ts';
import type { AgentKind } from '../../host/agent-kind.ts';
import { openConsentFile } from '../../sources/consent/consent-file.ts';
import { openPostgresShare, type PostgresInit } from '../../sources/kinds/postgres/postgres-share.ts';
import { serveShare } from '../../sources/serve/serve-share.ts';

export interface PostgresKindInit extends PostgresInit {
  readonly daily?: number | undefined;
  readonly rule: AudienceRule;
}

export function createPostgresKind(name: string, init: PostgresKindInit): AgentKind {
  return {
    name,
    capabilities: [],
    fatalErrors: ['no-right'],
    serve(seat) {
      const consent = openConsentFile(seat.folder);
      const share = openPostgresShare({ ...init, consent }, (notice) => seat.onHealth?.({ notice }));
      return serveShare(seat, share, init.rule, init.daily);
    },
  };
}
