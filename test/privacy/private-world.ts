/**
 * A company on three simulated nodes, in which every socket, packet, disk and LLM is searched for secrets. Node 0 has the
 * private folders, node 1 their audience, and node 2 only an outsider's agents.
 */

import { describeOwner } from '../../agents/documents/announce-summary.ts';
import { type DocumentSource, serveDocuments, watchAudience } from '../../client/documents/index.ts';
import {
  type Agent,
  type AgentStore,
  connectAgent,
  createAgentKey,
  createMemoryStore,
} from '../../client/index.ts';
import type { ModelRequest } from '../../client/llm/index.ts';
import { listFeatures } from '../../node/gateway/features.ts';
import type { Access } from '../../node/permissions/index.ts';
import {
  createMeshPeer,
  type MeshPeer,
  type MeshPeerComponents,
  type MeshPeerInit,
} from '../../node/runtime/mesh-peer.ts';
import type { Did } from '../../protocol/brand.ts';
import { type AudienceRule, type GuestLimits, guestPrefix } from '../../protocol/privacy/index.ts';
import { addressOfPlace } from '../../sim/programs/virtual-network.ts';
import { type FlowWorld, inFlowWorld, pass } from '../workflows/flow-world.ts';

export interface Secret {
  readonly text: string;
  /** Whether a place, such as `agent dana`, `llm dana-llm` or `node 2`, may hold it. */
  mayReach(place: string): boolean;
}

export type PrivateWorld = ReturnType<typeof createCompany> & FlowWorld;

const prefix = 'zqsecret';
/** Records travel as base64url, in which the prefix has one of three alignments. */
const encodedPrefixes = ['', 'x', 'xx'].map((pad) =>
  Buffer.from(pad + prefix)
    .toString('base64url')
    .slice(pad ? 3 : 0, -2),
);

export const findSecrets = (text: string) => [...new Set(text.match(new RegExp(`${prefix}\\d+x`, 'g')))];

export function inPrivateWorld(seed: number, play: (world: PrivateWorld) => Promise<void>): Promise<void> {
  const company = createCompany();
  const init = {
    seed,
    nodeCount: 3,
    msMax: 3_600_000,
    carriesFlows: false,
    features: listFeatures(),
    makePeer: company.makePeer,
  };
  return inFlowWorld((world) => play({ ...company, ...world }), init);
}

function createCompany() {
  const secrets = new Map<string, Secret>();
  const leaks = new Set<string>();
  const peers: MeshPeer[] = [];
  const parts: MeshPeerComponents[] = [];
  /** Stands for the tokens: the access of each agent, by its name. */
  const accesses = new Map<string, Access>();
  const buckets = new Set<string>();

  function inspect(place: string, data: string | Uint8Array | null, detail = ''): void {
    const text = typeof data === 'string' ? data : Buffer.from(data ?? []).toString('latin1');
    if (encodedPrefixes.some((encoded) => text.includes(encoded)))
      for (const [run] of text.matchAll(/[\w-]{16,}/g)) inspect(place, Buffer.from(run, 'base64url'), detail);
    if (!text.includes(prefix)) return;
    for (const secret of findSecrets(text))
      if (!secrets.get(secret)?.mayReach(place))
        leaks.add(`${place} got ${secret} ${detail}: ${text.slice(0, 300)}`);
  }

  function makePeer(components: MeshPeerComponents, init: MeshPeerInit): MeshPeer {
    const place = Number(init.nodeName.slice(1));
    const { transport, store } = components;
    parts[place] = components;
    const [start, commit] = [transport.start.bind(transport), store.commit.bind(store)];
    transport.start = (listener) =>
      start((event) => {
        if ('bytes' in event) inspect(`node ${place}`, event.bytes, 'in a packet');
        listener(event);
      });
    store.commit = (writes) => {
      for (const { bucket, value } of writes) {
        buckets.add(bucket);
        inspect(['events', 'trail'].includes(bucket) ? 'a log' : `node ${place}`, value, `in ${bucket}`);
      }
      commit(writes);
    };
    const operators = [parts[0]!.transport.self as Did];
    const peer = createMeshPeer(components, { ...init, operators, trailMax: 100 });
    const connect = peer.agents.connect.bind(peer.agents);
    peer.agents.connect = (agent, link, join) => {
      const send = link.send.bind(link);
      link.send = (text, mailId) => {
        inspect(`agent ${agent.name}`, text);
        send(text, mailId);
      };
      connect(agent, Object.assign(link, { access: accesses.get(agent.name) ?? link.access }), join);
    };
    peers[place] = peer;
    return peer;
  }

  const tokens = new Map<string, Access>();

  function addPerson(name: string, limits?: GuestLimits): void {
    const did = parts[0]!.keys.create();
    const openKey = () => ({ did, sign: (bytes: Uint8Array) => parts[0]!.keys.sign(did, bytes) });
    tokens.set(name, { name, may: [limits ? 'ask' : 'join'], openKey, ...(limits && { limits }) });
    peers[0]!.tokens.changeNames([
      { name, kind: 'person', keys: [{ did }], members: [], ...(limits && { limits }) },
    ]);
  }

  /** Connects an agent with a person's token. */
  async function attach(person: string, given: string, place: number, capability?: object): Promise<Agent> {
    const access = tokens.get(person)!;
    const name = access.limits ? `${guestPrefix(person)}${given}` : given;
    accesses.set(name, access);
    const offered = capability && { capabilities: [{ text: '', ...capability }], threshold: 0 };
    return connectAgent({
      nodes: [addressOfPlace(place)],
      name,
      key: await createAgentKey(),
      reconnectMs: Infinity,
      ...offered,
    });
  }

  /** A folder of one passage, which matches queries that contain `topic`. */
  async function share(
    agent: Agent,
    topic: string,
    rule: AudienceRule,
    share: DocumentSource['share'] = 'passages',
  ) {
    let text = '';
    const announce = () =>
      agent.announce(
        describeOwner({ ...rule, audience: rule.audience, epoch: audience.epoch() }, '1', false),
      );
    const onProblem = () => undefined;
    const audience = watchAudience(agent, {
      store: createMemoryStore(),
      rule: () => rule,
      onChange: announce,
      onProblem,
    });
    const source: DocumentSource = {
      share,
      rule: () => rule,
      epoch: audience.epoch,
      version: () => String(audience.epoch()),
      search: async (query) => (query.includes(topic) ? [{ file: `${topic}.md`, text, score: 0.8 }] : []),
    };
    serveDocuments(agent, source);
    return {
      agent,
      topic,
      source,
      /** Replaces the passage, and returns its new secret. */
      async plant(mayReach: Secret['mayReach']): Promise<string> {
        const secret = `${prefix}${secrets.size}x`;
        secrets.set(secret, { text: secret, mayReach });
        text = `The ${topic} code is ${secret}.`;
        audience.raise();
        announce();
        await pass(500);
        return secret;
      },
    };
  }

  /** An agent's disk. */
  function openStore(name: string): AgentStore {
    const store = createMemoryStore();
    return {
      ...store,
      save(bucket, key, value) {
        inspect(`disk ${name}`, value, `in ${bucket}`);
        store.save(bucket, key, value);
      },
    };
  }

  return {
    ...{ leaks, peers, inspect, makePeer, addPerson, attach, share, openStore },
    async setGroup(name: string, members: string[]): Promise<void> {
      peers[0]!.tokens.changeNames([{ name, kind: 'group', keys: [], members }]);
      await pass(3_000);
    },
    /** The secrets on the nodes' disks, each with its bucket. */
    listStored: () =>
      parts.flatMap(({ store }, place) =>
        [...buckets].flatMap((bucket) =>
          store
            .scan(bucket, '', '', Number.MAX_SAFE_INTEGER)
            .flatMap(({ value }) => findSecrets(Buffer.from(value as string).toString('latin1')))
            .map((secret) => ({ secret, place, bucket })),
        ),
      ),
  };
}

/** An LLM that repeats its whole prompt, and puts every secret in it into its plans and into calls of any tool. */
export function repeatPrompt(
  request: ModelRequest,
  below: (count: number) => number,
  team: readonly string[],
) {
  const { system, prompt, turns = [], tools = [], schema } = request;
  const whole = [system, prompt, ...turns.flatMap((turn) => turn.results)].join('\n');
  const quoted = `payroll contracts handbook ${findSecrets(whole).join(' ')}`;
  const [field] = Object.keys(schema?.properties ?? {});
  const members = team.filter((name) => whole.includes(name));
  if (field === 'plan') {
    const tasks = members.map((agent) => ({ agent, task: quoted, after: [] }));
    return {
      text: JSON.stringify({
        plan: { action: ['answer', 'split', 'gather'][below(3)], tasks, constraints: [quoted], missing: [] },
      }),
    };
  }
  if (field !== undefined)
    return { text: JSON.stringify({ choice: [], verdict: 'accept', notes: [], opinion: quoted }) };
  if (tools.length === 0 || turns.length > 1 || below(3) === 0)
    return { text: `${whole.slice(-1_500)}\n${quoted}` };
  const words = [quoted, 'payroll contracts handbook'][below(2)];
  const input = {
    query: words,
    text: quoted,
    question: quoted,
    agent: 'Keeps notes',
    when: quoted,
    how: quoted,
  };
  return { text: '', calls: [{ id: `call-${turns.length}`, name: tools[below(tools.length)]!.name, input }] };
}
