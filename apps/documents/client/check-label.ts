/** The one check of where private data may go next. The receiver's host decides, and never the audience of its source. */
import type { Agent } from '../../../client/connection/index.ts';
import { identify } from '../../../client/internal.ts';
import type { Did } from '../../../protocol/brand.ts';
import {
  coversRule,
  createLabelCheck,
  type Delegation,
  findReaderFault,
  type Identity,
  isAudienceLabel,
  type Label,
  mergeOwners,
  type PrivateOwner,
  type Reader,
} from '../../../protocol/privacy/index.ts';
import { askToAdmit, type OwnerReply } from './owner-protocol.ts';
import { freshMs, identifyHost, identifyRequester, type KnownSource, readSource } from './source-rules.ts';

export interface Labelled {
  /** The private sources that the request was derived from. A job's own are in its `delegation`. */
  readonly label?: Label | undefined;
  /** The request follows a private value automatically. */
  readonly isClue?: boolean | undefined;
  readonly delegation?: Delegation | undefined;
  /** Gets each private source whose reply has data. */
  readonly onPrivate?: ((source: PrivateOwner) => void) | undefined;
}

type Check = (receiver: Identity, isClue?: boolean) => KnownSource | undefined;

const checks = new WeakMap<
  object,
  { readonly by: object; readonly untilMs: number; readonly check: Promise<Check> }
>();

export const isLabelled = ({ label, delegation }: Labelled) =>
  Boolean(label?.length || delegation?.owners.length);

/** The sources of a label that are still private. A question's audience is applied when its job chooses the folders. */
export async function readLabel(agent: Agent, { label = [], delegation }: Labelled): Promise<KnownSource[]> {
  const owners = mergeOwners([...label, ...(delegation?.owners ?? [])]).filter(
    (owner) => !isAudienceLabel(owner),
  );
  const sources = await Promise.all(owners.map((owner) => readSource(agent, owner.agent, delegation)));
  return sources.filter(({ rule }) => rule === undefined || rule.audience !== undefined);
}

/** Returns why the label keeps a request from `receiver`, or `undefined` if all its sources admit that host. */
export async function checkLabel(
  agent: Agent,
  receiver: string,
  init: Labelled,
): Promise<string | undefined> {
  const isOwn = (owner: PrivateOwner) => owner.agent === receiver;
  if ([init.label, init.delegation?.owners].every((owners = []) => owners.every(isOwn))) return undefined;

  const [check, host] = await Promise.all([openCheck(agent, init), identifyHost(agent, receiver)]);
  const refusing = check(host, init.isClue);
  if (refusing === undefined) return undefined;
  const remedy = refusing.rule && !refusing.rule.admitsTeam ? ' (see "ampmesh access set --team")' : '';
  return `this request may hold data of ${refusing.name}, which does not admit its host${remedy}`;
}

/** The requests of one round have the same label. */
function openCheck(agent: Agent, init: Labelled): Promise<Check> {
  const by = init.delegation ?? agent;
  const known = checks.get(init.label ?? by);
  if (known?.by === by && Date.now() < known.untilMs) return known.check;

  const check = Promise.all([readLabel(agent, init), identifyRequester(agent, init.delegation)]).then(
    ([sources, requester]) => createLabelCheck(sources, requester),
  );
  checks.set(init.label ?? by, { by, untilMs: Date.now() + freshMs, check });
  return check;
}

/** Those of the receivers that may get a request with this label. */
export async function selectAdmitted<Receiver extends string>(
  agent: Agent,
  receivers: readonly Receiver[],
  init: Labelled,
): Promise<Receiver[]> {
  const faults = await Promise.all(receivers.map((receiver) => checkLabel(agent, receiver, init)));
  return receivers.filter((_, at) => faults[at] === undefined);
}

/** Those of the owners that may store labelled data, and so show it to all their readers. */
export async function selectStores(agent: Agent, owners: readonly string[], label: Label): Promise<string[]> {
  if (label.length === 0) return [...owners];
  if (label.some(isAudienceLabel)) return [];

  const sources = await readLabel(agent, { label });
  const admitted = await selectAdmitted(agent, owners, { label });
  const hosts = await Promise.all(admitted.map((owner) => identifyHost(agent, owner)));
  const storing = hosts.filter(
    (host) => !host.isServeOnly || label.every((owner) => owner.agent === host.agent),
  );
  const stores = await Promise.all(storing.map((host) => readSource(agent, host.agent)));
  return stores
    .filter((store) =>
      sources.every(({ agent: did, rule }) => {
        const isCovered = () => rule && store.rule && coversRule(rule, store.rule);
        return did === store.agent || isCovered();
      }),
    )
    .map((store) => store.agent);
}

/**
 * For each LLM agent or model server: why the source does not admit that reader, or `null`. A folder also logs whom
 * it admits.
 */
export async function admitReaders(
  agent: Agent,
  did: string,
  readers: readonly Reader[],
): Promise<Pick<OwnerReply, 'name' | 'faults'> | string> {
  const { name, rule, isCode } = await readSource(agent, did);
  if (!isCode || rule === undefined) return askToAdmit(agent, did as Did, readers);

  const parties = { owner: rule.owner, requester: await identifyRequester(agent) };
  const identities = await identify(
    agent,
    readers.map(({ credential }) => ({ agent: credential.agent, credential })),
  );
  return {
    name,
    faults: identities.map(
      (identity, at) =>
        findReaderFault(rule, parties, { ...identity, isHosted: readers[at]!.isHosted }) ?? null,
    ),
  };
}
