/** Which servers of a model a caller may use. A call must not pay for the size of the pool, so the answer is kept briefly. */
import { BoundedCache } from '../../protocol/collections/bounded-cache.ts';
import {
  isSameModel,
  type ModelFacts,
  mayBeOllama,
  meshModelPrefix,
  rankChatModels,
  toReaderKey,
} from '../../protocol/models/shared-models.ts';
import { decide } from '../../protocol/privacy/index.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';
import type { Caller, CallerIdentities } from './callers.ts';
import type { CatalogEntry } from './catalog.ts';

type Asker = Pick<Caller, 'access' | 'payer' | 'readers'>;

export interface CallableServers {
  /** The servers that are up, and may get the call. The list stays the same object while they do. */
  readonly usable: readonly CatalogEntry[];
  /** Their different windows and prices. */
  readonly models: readonly ModelFacts[];
  readonly hasOllama: boolean;
  /** All servers, including servers that are down or are not for this caller. */
  readonly known: readonly CatalogEntry[];
  /** The first that can chat. If none is usable, the call of another says why. */
  readonly chatModel: string | undefined;
}

const listsMax = 1_000;

export function createCallableServers(
  peer: MeshPeer,
  identities: CallerIdentities,
  listAll: () => readonly CatalogEntry[],
) {
  const lists = new BoundedCache<string, CallableServers & { readonly catalog: unknown }>(listsMax);

  function mayCall({ access, payer }: Asker) {
    const identity = identities.resolve(identities.sign(access).signer);
    return ({ rule, model }: CatalogEntry) =>
      decide({ ...identity, limits: access.limits }, 'use', { kind: 'model', name: model.name, ...rule })
        .isAllowed && identities.admitsPayer(rule, payer, identity);
  }

  /** Finds the servers of the model `asked`, or of all models if no name is given. */
  function find(asked: string | undefined, asker: Asker): CallableServers {
    const { access, payer, readers } = asker;
    const catalog = listAll();
    const key = JSON.stringify([asked, access.hash, peer.tokens.payers.read(payer)?.name, readers]);
    const last = lists.peek(key);
    if (last?.catalog === catalog) return last;

    const name = asked?.startsWith(meshModelPrefix) ? asked.slice(meshModelPrefix.length) : asked;
    const known = name === undefined ? catalog : catalog.filter(({ model }) => isSameModel(model.name, name));
    const isCallable = mayCall(asker);
    const mayRead = (server: CatalogEntry) => readers?.includes(toReaderKey(server)) ?? true;
    const usable = known.filter((server) => !server.isDown && isCallable(server) && mayRead(server));
    const isSame =
      last?.usable.length === usable.length && usable.every((server, at) => server === last.usable[at]);

    const findChatModel = (servers: readonly CatalogEntry[]) =>
      servers.find(({ model }) => rankChatModels([model]).length > 0)?.model.name;
    const found = {
      ...(isSame ? last : describe(usable)),
      catalog,
      known,
      chatModel: findChatModel(usable) ?? findChatModel(known.filter(isCallable)) ?? findChatModel(known),
    };
    lists.set(key, found);
    return found;
  }

  return { mayCall, find };
}

function describe(usable: readonly CatalogEntry[]) {
  const models = new Map(usable.map(({ model }) => [JSON.stringify([model.window, model.price]), model]));
  return { usable, models: [...models.values()], hasOllama: usable.some(({ model }) => mayBeOllama(model)) };
}
