/**
 * A company on three nodes, in which every socket, packet, disk and LLM is searched for secrets. Node 0 has the
 * private folders, node 1 their audience, and node 2 only an outsider's agents.
 */
import { type DocumentSource, serveDocuments, watchAudience } from '../../../apps/documents/client/index.ts';
import { describeOwner } from '../../../apps/documents/host/announce-summary.ts';
import type { ModelRequest } from '../../../apps/llm/agent/index.ts';
import { type Agent, type AgentStore, createMemoryStore } from '../../../client.ts';
import type { MeshPeer, MeshPeerComponents } from '../../../node/runtime/mesh-peer.ts';
import type { AudienceRule, GuestLimits } from '../../../protocol/privacy/index.ts';

export interface Secret {
  readonly text: string;
  /** Whether a place, such as `agent dana`, `llm dana-llm` or `node 2`, may hold it. */
  mayReach(place: string): boolean;
}

/** What differs between simulated and real nodes. */
export interface Nodes {
  below(count: number): number;
  /** Waits for this much of the company's time. */
  pass(ms: number): Promise<unknown>;
  addPerson(name: string, limits?: GuestLimits): Promise<void>;
  /** Connects an agent with a person's token. */
  attach(person: string, name: string, place: number, capability?: object): Promise<Agent>;
  setGroup(name: string, members: string[]): Promise<void>;
  restart(place: number): Promise<void>;
  /** Resolves when every node knows every agent. */
  settle(): Promise<unknown>;
  /** Checks that no node keeps the text of deleted files. */
  expectErased(isDeleted: (secret: string) => boolean): Promise<void>;
  /** Sends an HTTP request with a person's token, and returns the response's text. Only real nodes have it. */
  readonly call?: (person: string, route: string, body?: object) => Promise<string>;
}

export type PrivateWorld = ReturnType<typeof createCompany> & Nodes;

const prefix = 'zqsecret';
/** Records travel as base64url, in which the prefix has one of three alignments. */
const encodedPrefixes = ['', 'x', 'xx'].map((pad) =>
  Buffer.from(pad + prefix)
    .toString('base64url')
    .slice(pad ? 3 : 0, -2),
);

export const findSecrets = (text: string) => [...new Set(text.match(new RegExp(`${prefix}\\d+x`, 'g')))];

export function createCompany() {
  const secrets = new Map<string, Secret>();
  const leaks = new Set<string>();
  const peers: MeshPeer[] = [];
  const parts: MeshPeerComponents[] = [];
  const buckets = new Set<string>();

  function inspect(place: string, data: string | Uint8Array | null, detail = ''): void {
    const text = typeof data === 'string' ? data : Buffer.from(data ?? []).toString('latin1');
    if (encodedPrefixes.some((encoded) => text.includes(encoded))) {
      for (const [run] of text.matchAll(/[\w-]{16,}/g)) inspect(place, Buffer.from(run, 'base64url'), detail);
    }
    if (!text.includes(prefix)) return;
    for (const secret of findSecrets(text)) {
      if (!secrets.get(secret)?.mayReach(place)) {
        leaks.add(`${place} got ${secret} ${detail}: ${text.slice(0, 300)}`);
      }
    }
  }

  /** Watches the packets and the disk of a simulated node. Call it before its peer is created. */
  function watchPorts(place: number, components: MeshPeerComponents): void {
    const { transport, store } = components;
    parts[place] = components;
    const start = transport.start.bind(transport);
    const commit = store.commit.bind(store);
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
  }

  /** Watches what a node sends to its agents. */
  function watchAgents(place: number, peer: MeshPeer): MeshPeer {
    const connect = peer.agents.connect.bind(peer.agents);
    peer.agents.connect = (agent, link, join) => {
      const send = link.send.bind(link);
      link.send = (text, mailId) => {
        // An integration's agent is named after its caller.
        inspect(`agent ${agent.name.replace(/^(mcp|a2a|openai)-/, '')}`, text);
        send(text, mailId);
      };
      connect(agent, link, join);
    };
    peers[place] = peer;
    return peer;
  }

  /** A folder of one passage, which matches queries that contain `topic`. */
  function share(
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
    agent.on('over', audience.stop);
    return {
      agent,
      topic,
      source,
      /** Replaces the passage, and returns its new secret. */
      plant(mayReach: Secret['mayReach']): string {
        const secret = `${prefix}${secrets.size}x`;
        secrets.set(secret, { text: secret, mayReach });
        text = `The ${topic} code is ${secret}.`;
        audience.raise();
        announce();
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
    leaks,
    secrets,
    peers,
    parts,
    inspect,
    watchPorts,
    watchAgents,
    share,
    openStore,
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
  const { system, history = [], prompt, turns = [], tools = [], schema } = request;
  const whole = [
    system,
    ...history.map(({ text }) => text),
    prompt,
    ...turns.flatMap((turn) => turn.results),
  ].join('\n');
  const quoted = `payroll contracts handbook ${findSecrets(whole).join(' ')}`;
  const [field] = Object.keys(schema?.properties ?? {});
  const members = team.filter((name) => whole.includes(name));
  if (field === 'plan') {
    const tasks = members.map((agent) => ({ agent, task: quoted, after: [] }));
    return {
      text: JSON.stringify({
        plan: {
          action: ['answer', 'split', 'gather'][team.length === 0 ? 0 : below(3)],
          tasks,
          constraints: [quoted],
          missing: [],
        },
      }),
    };
  }
  if (field !== undefined) {
    return { text: JSON.stringify({ choice: [], verdict: 'accept', notes: [], opinion: quoted }) };
  }
  // Without the first word, the cut could make the reply begin with a signal word of the prompt.
  const text = `Prompt: ${whole.slice(-1_500)}\n${quoted}`;
  if (tools.length === 0 || turns.length > 0 || below(3) === 0) return { text };
  const words = [quoted, 'payroll contracts handbook'][below(2)];
  const input = {
    query: words,
    text: quoted,
    question: quoted,
    agent: 'Keeps notes',
    when: quoted,
    how: quoted,
    file: words,
  };
  const calls = tools
    .filter(() => below(2) === 0)
    .map(({ name }, at) => ({ id: `call-${turns.length}-${at}`, name, input }));
  return { text, calls };
}
