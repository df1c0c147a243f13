/** What an agent states about itself in each request to a source. */
import type { Agent } from '../../../client/connection/index.ts';
import type { Credential } from '../../../protocol/privacy/index.ts';

export interface Declaration {
  /** The source's replies go to a hosted model. */
  readonly isHosted?: boolean | undefined;
  /** Who has ordered its detached job. This is for the access log, and grants nothing. */
  readonly orderedBy?: Credential | undefined;
}

export const declarations = new WeakMap<Agent, Declaration>();
