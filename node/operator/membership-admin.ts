/**
 * Administers which nodes belong to the mesh. It remembers the nodes it has seen, so that an offline node stays a
 * member when the mesh becomes invite-only, and can be named if it misses a revocation.
 */
import * as z from 'zod';
import type { NodeId } from '../../protocol/brand.ts';
import { oldestKey } from '../../protocol/collections/bounded.ts';
import { accept, type Checked, refuse } from '../../protocol/errors.ts';
import { isDid } from '../../protocol/identity/did.ts';
import { type OperatorRecord, operatorRecordSchema } from '../../protocol/identity/operator-record.ts';
import { fullDiskMessage } from '../../protocol/machines/full-disk.ts';
import type { Store } from '../../protocol/ports.ts';
import { serverLabelsSchema } from '../../protocol/privacy/index.ts';
import type { MeshPeer } from '../runtime/mesh-peer.ts';
import {
  type AdmissionChange,
  type Confirmations,
  type NameRecord,
  type OperatorUpdate,
  otherNodes,
} from '../runtime/tokens/index.ts';
import { findByNameOrDid } from './find-named.ts';

const named = z.string().min(1).max(128);
const serversSchema = z
  .array(
    z.strictObject({ node: named, name: z.string().min(1).max(64).optional(), labels: serverLabelsSchema }),
  )
  .max(10_000);
export const meshChangeSchema = z.discriminatedUnion('change', [
  z.strictObject({ change: z.literal('invite'), node: named, expiresAt: z.int().min(0).optional() }),
  z.strictObject({ change: z.literal('remove'), node: named }),
  /** Makes the node this person's personal machine, or without a person a trusted one. */
  z.strictObject({ change: z.literal('assign'), node: named, person: named.optional() }),
  /** Makes these members serve-only. Each keeps its current name unless one is given, and may have these labels. */
  z.strictObject({ change: z.literal('serve-only'), machines: serversSchema }),
  z.strictObject({ change: z.enum(['close', 'open']) }),
  /** Answers no longer miss this node's own machine. Its next start undoes that. */
  z.strictObject({ change: z.literal('retire') }),
  z.strictObject({ change: z.literal('add-operator'), node: named }),
  z.strictObject({ change: z.literal('remove-operator'), node: named, keepTokens: z.boolean().optional() }),
  /** `record` is signed with the recovery key. */
  z.strictObject({ change: z.literal('recover-operator'), record: operatorRecordSchema }),
]);

export interface MeshMember {
  readonly did: string;
  readonly name?: string | undefined;
  readonly state: 'operator' | 'member' | 'removed' | 'invitation ended' | 'asks to join';
  readonly answers: boolean;
  /** For whom the machine's built-in tokens act. */
  readonly person?: string | undefined;
  readonly isPersonal?: boolean;
  /** The machine has left on purpose, so answers do not miss it. */
  readonly isRetired?: boolean;
  readonly isServeOnly?: boolean;
  readonly labels?: readonly string[];
  /** For a serve-only machine: the labels that the machine may have. */
  readonly allowedLabels?: readonly string[];
  readonly expiresAt?: number | undefined;
}

export interface MeshMembers {
  readonly invitedOnly: boolean;
  /** False until the mesh first uses jobs or queues. */
  readonly hasKeepers?: boolean;
  readonly nodes: readonly MeshMember[];
  /**
   * The DIDs of all operators. An operator that is not among `nodes` is a recovery key, or a node that was never
   * seen here.
   */
  readonly operators: readonly string[];
}

export interface NamedMachine {
  readonly did: string;
  readonly name?: string | undefined;
}

export interface UnconfirmedNode extends NamedMachine {
  /** `refuses` means that the node does not take this one for an operator, or that its release is too old. */
  readonly why: 'silent' | 'refuses';
}

export interface MeshChanged extends MeshMembers {
  /** The node that was invited or removed. */
  readonly node?: string | undefined;
  readonly unheard: readonly UnconfirmedNode[];
  /** After `retire`: whether a neighbour has confirmed it. */
  readonly isHeard?: boolean;
  /** The names of the tokens that a removed operator had issued. */
  readonly tokens?: readonly string[];
}

interface SeenNode {
  readonly version: 1;
  readonly name?: string | undefined;
  readonly atMs: number;
}

const bucket = 'seen-nodes';
const dayMs = 24 * 3_600_000;
/** How long an offline node is remembered. Heuristic: longer than a holiday. */
const rememberedMs = 60 * dayMs;
const seenMax = 20_000;
const knockingMax = 64;

interface MembershipComponents {
  readonly peer: MeshPeer;
  readonly store: Store;
  /** The nodes that have joined with a temporary invitation. */
  readonly listTemporary: () => readonly string[];
}

export class MembershipAdmin {
  readonly #peer: MeshPeer;
  readonly #store: Store;
  readonly #onFatal: (error: unknown) => void;
  readonly #listTemporary: MembershipComponents['listTemporary'];
  readonly #hasSharedOperators: boolean;
  readonly #seen = new Map<string, SeenNode>();
  /** Nodes that have the join link but no invitation. */
  readonly #knocking = new Set<string>();

  constructor(
    { peer, store, listTemporary }: MembershipComponents,
    init: {
      readonly name: string;
      readonly operators?: readonly string[];
      readonly onFatal: (error: unknown) => void;
    },
  ) {
    this.#peer = peer;
    this.#store = store;
    this.#listTemporary = listTemporary;
    this.#onFatal = init.onFatal;
    this.#hasSharedOperators = (init.operators?.length ?? 0) > 0;
    const old: string[] = [];
    for (const { key, value } of store.scan(bucket, '', '', Number.MAX_SAFE_INTEGER)) {
      const seen = JSON.parse(value as string) as SeenNode;
      if (peer.nowMs() - seen.atMs < rememberedMs) this.#seen.set(key, seen);
      else old.push(key);
    }
    this.#save(old);
    this.#seen.set(peer.self, { version: 1, name: init.name, atMs: peer.nowMs() });
    peer.events.watch(({ kind, peer: node }) => {
      if (/^(peer-up|nodes?-up|node-stopping)$/.test(kind)) this.#remember(this.#present());
      if (kind === 'node-down') this.#remember([node as NodeId]);
    });
  }

  /** The transport's connection gate. It also records uninvited nodes that try to connect. */
  mayConnect(node: NodeId): boolean {
    const { admissions } = this.#peer.tokens;
    if (admissions.admits(node)) return true;
    if (admissions.of(node) !== undefined || this.#knocking.has(node)) return false;
    if (this.#knocking.size >= knockingMax) {
      this.#knocking.delete(oldestKey(this.#knocking));
    } else {
      this.#peer.events.note({ kind: 'node-turned-away', peer: node, todo: `ampmesh mesh invite ${node}` });
    }
    this.#knocking.add(node);
    return false;
  }

  /** Records the name that a neighbour has stated, so that commands accept it after that node is lost. */
  noteName(node: NodeId, name: string): void {
    this.#remember([node], new Map([[node, { name }]]));
  }

  nameOf(node: string): string | undefined {
    return (
      this.#peer.servers.find(node)?.name ??
      this.#seen.get(node)?.name ??
      this.#peer.roster.entries.get(node as NodeId)?.body.name
    );
  }

  /** Tells the first node of a mesh, which has no bootstrap address, that it is cut off from the nodes it has invited. */
  findIsolation(): 'unreachable' | undefined {
    if (this.#peer.peers().length > 0) return undefined;

    const { admissions } = this.#peer.tokens;
    const notMissed = new Set([this.#peer.self, otherNodes, ...this.#listTemporary()]);
    const hasInvited = admissions.list().some(({ node }) => !notMissed.has(node) && admissions.admits(node));
    return hasInvited ? 'unreachable' : undefined;
  }

  async list(): Promise<MeshMembers> {
    return this.#show(await this.tell({}));
  }

  /** Sends an update to every member, and returns the nodes that did not confirm it. */
  async tell(news: OperatorUpdate): Promise<readonly UnconfirmedNode[]> {
    const members = this.listMembers();
    const answers = await this.#call(members, news);
    return members
      .filter((did) => answers.get(did)?.follows !== true)
      .map((did) => ({ did, name: this.nameOf(did), why: answers.has(did) ? 'refuses' : 'silent' }));
  }

  async change(wanted: z.infer<typeof meshChangeSchema>): Promise<Checked<MeshChanged>> {
    const { operators } = this.#peer.tokens;
    if (this.#store.isFull && wanted.change !== 'retire') return refuse('AMP-1301', fullDiskMessage);
    if (wanted.change === 'recover-operator') return this.#changeOperator(wanted.record);
    if (wanted.change === 'retire') return this.#retire();
    if (!operators.has(this.#peer.self)) {
      const names = operators.list().flatMap((did) => (this.#seen.has(did) ? [this.nameOf(did) ?? did] : []));
      const where = names.length === 0 ? 'at an operator' : `at ${names.join(' or ')}`;
      return refuse(
        'AMP-1220',
        `This node is not an operator of its mesh. Run the command ${where}, or use "ampmesh mesh operators recover".`,
      );
    }
    if (wanted.change === 'serve-only') return this.#makeServers(wanted.machines);
    const found = 'node' in wanted ? await this.find(wanted.node) : accept(otherNodes);
    if (!found.ok) return found;
    const node = found.value;
    if (wanted.change === 'add-operator') return this.#addOperator(node);
    if (wanted.change === 'remove-operator') return this.#removeOperator(node, wanted.keepTokens === true);
    if (operators.has(node)) {
      return refuse(
        'AMP-1220',
        'That node is an operator. First remove its operator role with "ampmesh mesh operators remove".',
      );
    }
    if (wanted.change === 'assign') return this.#assign(node, wanted.person);
    if (wanted.change === 'invite' && this.#isNameOutdated(wanted.node, node)) {
      const waiting = [...this.#knocking].map((did) => did.slice(-8)).join(', ') || 'none yet';
      return refuse(
        'AMP-1220',
        `"${wanted.node}" is the name of a node that is not connected. Invite a new node by its DID. Nodes that are asking to join: ${waiting}.`,
      );
    }
    const admitted = wanted.change === 'invite' || wanted.change === 'open';
    const end =
      'expiresAt' in wanted && wanted.expiresAt !== undefined ? { expiresAt: wanted.expiresAt } : {};
    // A removed node still has the join link and could return with a new key, so make the mesh invite-only.
    const closes = !admitted || 'expiresAt' in end;
    const own = wanted.change === 'close' ? [] : [{ node, admitted, ...end }];
    const admissions = this.#peer.tokens.admit([...own, ...(closes ? this.#closing(node) : [])]);
    const unheard = await this.tell({ admissions });
    return accept({
      ...this.#show(unheard),
      node: 'node' in wanted ? node : undefined,
      unheard: unheard.filter(({ did }) => did !== node),
    });
  }

  /** A neighbour's reply shows that it has received the earlier packet with the entry. */
  async #retire(): Promise<Checked<MeshChanged>> {
    const neighbours = this.#peer.peers();
    this.#peer.roster.retire();
    const answers = await this.#call(neighbours, {});
    const unheard = neighbours
      .filter((did) => !answers.has(did))
      .map((did): UnconfirmedNode => ({ did, name: this.nameOf(did), why: 'silent' }));
    return accept({ ...this.#show(unheard), node: this.#peer.self, unheard, isHeard: answers.size > 0 });
  }

  async #assign(node: string, person: string | undefined): Promise<Checked<MeshChanged>> {
    const { tokens } = this.#peer;
    const names = tokens.assignMachine(node, person);
    if (!names.ok) return names;
    return accept({ ...(await this.#announceRoles(names.value, person !== undefined)), node });
  }

  async #makeServers(machines: z.infer<typeof serversSchema>): Promise<Checked<MeshChanged>> {
    const { tokens } = this.#peer;
    const members = new Set<string>(this.listMembers());
    const unfit = machines.find(({ node }) => !members.has(node) || tokens.operators.has(node));
    if (unfit !== undefined) {
      return refuse('AMP-1220', `${unfit.node} is an operator node, or not the DID of a member.`, 'machines');
    }

    const names = tokens.changeNames([
      ...machines.map(({ node, name = this.nameOf(node), labels }) =>
        tokens.people.planServer(node, { name: name || `node-${node.slice(-8)}`, labels }),
      ),
      ...tokens.people.planDisowning(new Set(machines.map(({ node }) => node))),
    ]);
    return names.ok ? accept(await this.#announceRoles(names.value, true)) : names;
  }

  async #announceRoles(names: readonly NameRecord[], isLimited: boolean): Promise<MeshChanged> {
    const { tokens } = this.#peer;
    // With only the join link, the machine could return under a new key as a trusted machine.
    const mustClose = isLimited && tokens.admissions.admits(otherNodes);
    const admissions = tokens.admit(mustClose ? this.#closing(otherNodes) : []);
    const unheard = await this.tell({ names, admissions });
    return { ...this.#show(unheard), unheard };
  }

  /** How many of the connected operator nodes can be lost. `null` if no other node shares this node's operators. */
  countToleratedLosses(): number | null {
    const operators = this.#peer.tokens.operators.list();
    if (!this.#hasSharedOperators && operators.length === 1) return null;
    return (
      [...new Set([this.#peer.self, ...this.#present()])].filter((node) => operators.includes(node)).length -
      1
    );
  }

  /** A node that is turned away cannot state its name, so a name may belong to the machine that it replaces. */
  #isNameOutdated(given: string, node: string): boolean {
    if (isDid(given) || this.nameOf(node) !== given || this.#present().includes(node as NodeId)) return false;
    const { admissions } = this.#peer.tokens;
    return (
      [...this.#knocking].some((did) => !admissions.admits(did)) ||
      (admissions.admits(node) && admissions.of(node)?.expiresAt === undefined)
    );
  }

  #addOperator(node: string): Promise<Checked<MeshChanged>> {
    return this.#changeOperator(this.#peer.tokens.operators.sign(node, true));
  }

  async #removeOperator(node: string, keepsTokens: boolean): Promise<Checked<MeshChanged>> {
    const { tokens, self } = this.#peer;
    if (node === self) {
      return refuse('AMP-1220', 'A node cannot remove itself. Run the command at another operator.');
    }
    if (!tokens.operators.has(node)) return refuse('AMP-1220', 'That node is not an operator.');
    const issued = tokens.list().filter(({ signer, revoked }) => signer === node && revoked !== true);
    // In an invite-only mesh the node stays a member. As an operator it needed no admission.
    const isMemberOnlyAsOperator =
      this.#seen.has(node) &&
      tokens.admissions.of(node) === undefined &&
      tokens.admissions.of(otherNodes)?.admitted === false;
    if (isMemberOnlyAsOperator) tokens.admit([{ node, admitted: true }]);
    const takenOver = tokens.takeOverRecords(node, keepsTokens);
    const changed = await this.#changeOperator(tokens.operators.sign(node, false), takenOver);
    return changed.ok ? accept({ ...changed.value, tokens: issued.map(({ name }) => name) }) : changed;
  }

  async #changeOperator(record: OperatorRecord, more: OperatorUpdate = {}): Promise<Checked<MeshChanged>> {
    const applied = this.#peer.tokens.changeOperator(record);
    if (!applied.ok) return applied;
    const unheard = await this.tell({ ...more, operators: [record] });
    const isConcerned = ({ did }: UnconfirmedNode) => record.isOperator || did !== record.node;
    return accept({ ...this.#show(unheard), node: record.node, unheard: unheard.filter(isConcerned) });
  }

  /** Returns the changes that make the mesh invite-only: admit each current member and deny all others. */
  #closing(without: string): readonly AdmissionChange[] {
    const staying = this.listMembers().filter(
      (node) => node !== without && this.#peer.tokens.admissions.of(node) === undefined,
    );
    return [...staying.map((node) => ({ node, admitted: true })), { node: otherNodes, admitted: false }];
  }

  async find(said: string): Promise<Checked<string>> {
    await this.#call(
      this.listMembers().filter((node) => this.nameOf(node) === undefined),
      {},
    );
    const { nodes, operators } = this.#show([]);
    const keys = operators.filter((did) => nodes.every((node) => node.did !== did)).map((did) => ({ did }));
    return findByNameOrDid([...nodes, ...keys], said, 'AMP-1220');
  }

  #show(unheard: readonly UnconfirmedNode[]): MeshMembers {
    const { admissions } = this.#peer.tokens;
    const silent = new Set(unheard.filter(({ why }) => why === 'silent').map(({ did }) => did));
    const knocking = [...this.#knocking].filter((did) => !admissions.admits(did));
    const nodes = [...new Set([...this.#known(), ...knocking])].map((did) => ({
      did,
      name: this.nameOf(did),
      state: this.#stateOf(did),
      answers: admissions.admits(did) && !silent.has(did),
      expiresAt: admissions.of(did)?.expiresAt,
      ...this.#describeRole(did as NodeId),
      ...(this.#peer.roster.entries.get(did as NodeId)?.body.isRetired && { isRetired: true }),
    }));
    return {
      invitedOnly: !admissions.admits(otherNodes),
      hasKeepers: this.#peer.keeping.made?.machine.group !== undefined,
      nodes,
      operators: this.#peer.tokens.operators.list(),
    };
  }

  #describeRole(node: NodeId): Partial<MeshMember> {
    const { servers, roster, tokens } = this.#peer;
    const { labels } = roster.describe(node);
    const shown = labels.length > 0 && { labels };
    const grant = servers.find(node);
    if (grant !== undefined) return { ...shown, isServeOnly: true, allowedLabels: grant.labels };

    const owner = tokens.people.ownerOfPersonal(node);
    return {
      ...shown,
      person: tokens.people.ownerOf(node)?.name ?? owner,
      ...(owner !== undefined && { isPersonal: true }),
    };
  }

  #stateOf(node: string): MeshMember['state'] {
    const { admissions } = this.#peer.tokens;
    const record = admissions.of(node);
    if (this.#peer.tokens.operators.has(node)) return 'operator';
    if (record?.admitted === false) return 'removed';
    if (admissions.admits(node)) return 'member';
    return record === undefined ? 'asks to join' : 'invitation ended';
  }

  #present(): readonly NodeId[] {
    return [...this.#peer.peers(), ...this.#peer.capabilities.index.nodesUp()];
  }

  #known(): readonly NodeId[] {
    const recorded = [...this.#peer.tokens.admissions.list(), ...this.#peer.attachments()].map(
      ({ node }) => node,
    );
    const all = new Set([this.#peer.self, ...this.#seen.keys(), ...this.#present(), ...recorded]);
    for (const [node, { body }] of this.#peer.roster.entries) if (!body.isRetired) all.add(node);
    all.delete(otherNodes);
    return [...all] as NodeId[];
  }

  /** Returns the admitted nodes other than this one. */
  listMembers(): readonly NodeId[] {
    return this.#known().filter(
      (node) => node !== this.#peer.self && this.#peer.tokens.admissions.admits(node),
    );
  }

  /** Returns the former members, which no update reaches. */
  listRemoved(): readonly NamedMachine[] {
    return this.#known()
      .filter((node) => ['removed', 'invitation ended'].includes(this.#stateOf(node)))
      .map((did) => ({ did, name: this.nameOf(did) }));
  }

  #call(nodes: readonly NodeId[], news: OperatorUpdate): Promise<Confirmations> {
    return new Promise((resolve) =>
      this.#peer.tokens.confirm(nodes, news, (answers) => {
        this.#remember([...answers.keys()], answers);
        resolve(answers);
      }),
    );
  }

  /** Persists a node when it is new or renamed, and otherwise at most once a day. */
  #remember(nodes: readonly NodeId[], answers?: ReadonlyMap<string, Pick<SeenNode, 'name'>>): void {
    const atMs = this.#peer.nowMs();
    const changed: string[] = [];
    for (const node of nodes) {
      const known = this.#seen.get(node);
      const name = answers?.get(node)?.name ?? known?.name;
      const isNews =
        known === undefined ? this.#seen.size < seenMax : name !== known.name || atMs - known.atMs > dayMs;
      if (!isNews) continue;
      this.#seen.set(node, { version: 1, name, atMs });
      changed.push(node);
    }
    this.#save(changed);
  }

  #save(nodes: readonly string[]): void {
    const rows = nodes.map((key) => ({
      bucket,
      key,
      value: this.#seen.has(key) ? JSON.stringify(this.#seen.get(key)) : null,
    }));
    try {
      if (rows.length > 0) this.#store.commit(rows);
    } catch (error) {
      this.#onFatal(error);
    }
  }
}
