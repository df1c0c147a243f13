/** Token administration for the operator. It generates each token's secret and shows it only once. */

import { accept, type Checked, refuse } from '../../protocol/errors.ts';
import type { TokenRecord } from '../../protocol/identity/token-record.ts';
import type { GuestLimits } from '../../protocol/privacy/index.ts';
import { hashToken } from '../gateway/guards.ts';
import { deriveTokenKey } from '../gateway/token-key.ts';
import { createToken } from '../own-tokens.ts';
import {
  guestRight,
  readRights,
  rightNames,
  type TokenTerms,
  writeTokenTerms,
} from '../permissions/index.ts';
import type { TokenService } from '../runtime/tokens/index.ts';
import type { MembershipAdmin, UnconfirmedNode } from './membership-admin.ts';
import type { PeopleAdmin } from './people-admin.ts';

export interface TokenAdmin {
  list(): readonly ShownToken[];
  /** Creates a token. Its secret, `token`, is returned only here. */
  create(
    wanted: Pick<TokenRecord, 'name' | 'may' | 'expiresAt'> &
      TokenTerms & {
        /** The person for whom the token's clients act. */
        readonly person?: string | undefined;
        /** Makes it a guest's token. The guest has the token's name. */
        readonly limits?: GuestLimits | undefined;
      },
  ): Checked<ShownToken & { readonly token: string; readonly isSignedByOperator: boolean }>;
  revoke(name: string): Promise<Checked<readonly RevokedToken[]>>;
}

export type ShownToken = Pick<TokenRecord, 'name' | 'may' | 'at' | 'expiresAt' | 'revoked' | 'signer'>;

export type RevokedToken = ShownToken & { readonly unheard: readonly UnconfirmedNode[] };

export function createTokenAdmin(
  service: TokenService,
  mesh: Pick<MembershipAdmin, 'tell'>,
  people: PeopleAdmin,
): TokenAdmin {
  return {
    list: () => service.list().map(show),
    create(wanted) {
      const { name, may, expiresAt, person, limits, skills, budget } = wanted;
      if (limits !== undefined && (person !== undefined || may.join() !== 'ask')) {
        return refuse('AMP-1213', 'A guest has the token’s name, and only the permission "ask".', 'may');
      }
      const unknown = may.find((word) => !readRights([word]).length);
      if (unknown !== undefined) {
        return refuse(
          'AMP-1213',
          `"${unknown}" is not a permission; there are ${rightNames.join(', ')}.`,
          'may',
        );
      }
      const terms = planTerms(wanted, service);
      if (!terms.ok) return terms;

      const token = createToken();
      const ownRights = skills ? [] : may;
      const rights = limits ? [guestRight] : ownRights;
      const hash = hashToken(token);
      const made = service.create({ name, may: [...rights, ...terms.value], expiresAt, hash });
      if (!made.ok) return made;
      const hasTerms = (person ?? limits ?? skills ?? budget) !== undefined;
      if (hasTerms) {
        const named = people.addToken(
          person ?? name,
          { did: deriveTokenKey(token).did, token: hash },
          limits,
        );
        if (!named.ok) {
          service.revoke(name);
          return named;
        }
      }
      const isSignedByOperator = service.operators.has(made.value.signer);
      return { ok: true, value: { ...show(made.value), token, isSignedByOperator } };
    },
    async revoke(name) {
      const ended = service.revoke(name);
      if (!ended.ok) return ended;
      const unheard = await mesh.tell({ records: ended.value });
      return { ok: true, value: ended.value.map((token) => ({ ...show(token), unheard })) };
    },
  };
}

/** A token with skills or a budget is a person of its own name, so that audiences can list it and ledgers can limit it. */
function planTerms(
  wanted: Parameters<TokenAdmin['create']>[0],
  { people }: TokenService,
): Checked<readonly string[]> {
  const { name, may, person, limits, skills, budget } = wanted;
  if ((skills ?? budget) === undefined) return accept([]);
  if (skills !== undefined && (limits !== undefined || may.join() !== 'ask')) {
    return refuse('AMP-1213', 'A token for skills has no other permission, folder or agent.', 'skills');
  }
  if (budget !== undefined && may.includes('operate')) {
    return refuse(
      'AMP-1213',
      'An operator’s token could make further tokens, so it takes no budget.',
      'budget',
    );
  }
  if (budget !== undefined && person !== undefined) {
    return refuse(
      'AMP-1213',
      'A token with a budget pays under its own name, so it acts for no person.',
      'person',
    );
  }

  const namesake = person === undefined ? people.find(name) : undefined;
  if (namesake !== undefined && people.validKeys(namesake).length > 0) {
    return refuse('AMP-1213', `"${name}" is the name of a person. Choose another.`, 'name');
  }

  const words = writeTokenTerms(wanted);
  return words === undefined
    ? refuse('AMP-1213', 'One token cannot hold so many skills.', 'skills')
    : accept(words);
}

function show({ name, may, at, expiresAt, revoked, signer }: TokenRecord): ShownToken {
  return { name, may, at, expiresAt, signer, ...(revoked === undefined ? {} : { revoked }) };
}
