/**
 * The permission table: every HTTP route, message, query, topic and command, with the permission that it requires. An
 * operation missing here is denied at run time, and is a compile error where its name is typed.
 */
import type { EdgeType, EnvelopeType } from '../../protocol/messages.ts';
import type { Right } from './access.ts';
import { a2aMethodRules, integrationRoutes, mcpToolRules } from './integration-operations.ts';
import { sessionRoutes } from './page-operations.ts';

export interface Rule {
  /** The required permission. `everybody` needs no token, and `nobody` marks messages that only nodes send. */
  readonly right: Right | 'any token' | 'everybody' | 'nobody';
  /** The required role in the space concerned. In the commons, every agent is a member. */
  readonly of?: 'member' | 'owner';
}

const everybody: Rule = { right: 'everybody' };
const nobody: Rule = { right: 'nobody' };
const ask: Rule = { right: 'ask' };
const join: Rule = { right: 'join' };
const watch: Rule = { right: 'watch' };
const approve: Rule = { right: 'approve' };
const operate: Rule = { right: 'operate' };
const member: Rule = { right: 'ask', of: 'member' };
const owner: Rule = { right: 'ask', of: 'owner' };

export const routes = {
  'GET /livez': everybody,
  'GET /readyz': everybody,
  'GET /agents': ask,
  'GET /track-records': ask,
  'GET /skill-records': ask,
  /** Each caller gets the events that it may see. */
  'GET /events': ask,
  'HEAD /blobs/:sha256': ask,
  'GET /blobs/:sha256': ask,
  'PUT /blobs/:sha256': ask,
  'PUT /blobs/:sha256/audiences': ask,
  'DELETE /blobs/:sha256': operate,
  'GET /resources': join,
  'POST /heartbeats/:id': join,
  'GET /shared-models': ask,
  'GET /shared-models/usage': ask,
  'GET /shared-models/load': ask,
  ...integrationRoutes,
  ...sessionRoutes,
  'GET /status': watch,
  'GET /peers': watch,
  'GET /metrics': watch,
  'GET /approvals': approve,
  'POST /approvals/:id': approve,
  'GET /decisions': operate,
  'GET /mail': operate,
  'POST /mail/:id/resend': operate,
  'GET /messages': operate,
  'GET /trail': operate,
  'POST /memory': operate,
  'GET /doctor': operate,
  'POST /upkeep': operate,
  'POST /skill-records/reset': operate,
  'POST /dial': operate,
  'GET /tokens': operate,
  'POST /tokens': operate,
  'DELETE /tokens/:name': operate,
  'GET /people': operate,
  'POST /people': operate,
  'GET /access': operate,
  'GET /access/log': operate,
  'GET /members': operate,
  'POST /members': operate,
  'GET /invitations': operate,
  'POST /invitations': operate,
  'GET /spaces': operate,
  'GET /spaces/:id': operate,
  'POST /spaces/:id': operate,
  'GET /quotas': watch,
} as const satisfies Record<`${'GET' | 'HEAD' | 'PUT' | 'POST' | 'DELETE'} /${string}`, Rule>;
export type Route = keyof typeof routes;

/** Messages between agents. */
const envelopes: Record<EnvelopeType, Rule> = {
  broadcast: ask,
  question: ask,
  answer: ask,
  proposal: ask,
  build_on: ask,
  concern: ask,
  revise: ask,
  review: ask,
  leave: ask,
  cfp: ask,
  award: ask,
  cancel: ask,
  handoff: ask,
  invite: ask,
  accept: ask,
  dissolve: ask,
  ballot: ask,
  decided: ask,
  escalate: ask,
  channel_open: ask,
  channel_data: ask,
  channel_close: ask,
  capability_match: join,
  bid: join,
  refuse: join,
  decline: join,
  // Requesters send `progress` too, for budget grants and heartbeats.
  progress: ask,
  partial: join,
  result: join,
  failure: join,
  handoff_response: join,
  approve,
};

/** Messages between an agent and its node. */
const edge: Record<EdgeType, Rule> = {
  join: ask,
  signature: ask,
  ping: ask,
  pong: ask,
  receipt: ask,
  records: ask,
  judge: ask,
  rate_work: ask,
  track_work: ask,
  report_work: ask,
  vote: ask,
  query: ask,
  subscribe: ask,
  unsubscribe: ask,
  /** Per-task authorization is in `protocol/queue/queue-call.ts`. */
  queue: ask,
  call: ask,
  call_ack: ask,
  call_cancel: ask,
  call_probe: ask,
  /** Whoever is called must be able to refuse. Serving a skill needs `announce`. */
  call_reply: ask,
  call_item: ask,
  call_status: ask,
  call_drain: ask,
  announce: join,
  withdraw: join,
  slot: join,
  slot_end: join,
  /** Also needs a built-in token and a loopback connection. */
  share_models: join,
  decide: member,
  claim: member,
  attest: member,
  relate: member,
  retract: member,
  amend: member,
  document: member,
  deposit: member,
  sense: member,
  sync: member,
  scope: owner,
  moderate: owner,
  welcome: nobody,
  found: nobody,
  sensed: nobody,
  event: nobody,
  error: nobody,
  sign_request: nobody,
};

/** Additional rules for agent-to-agent messages sent in a space. */
export const inSpaces = {
  speak: member,
  /** The first agent to invite into a new space becomes its owner. */
  invite: owner,
} as const satisfies Record<string, Rule>;

/** Rules by the value of `query.what`. */
export const queries = {
  agents: ask,
  machines: ask,
  discover: ask,
  asks: ask,
  experience: ask,
  health: ask,
  credential: ask,
  identify: ask,
  ballot: join,
  people: join,
  /** Returns only the caller's own messages. */
  mail: ask,
  /** Returns only the thread's messages that the caller may see. */
  thread: ask,
  peers: join,
  /** Returns only the ids of the caller's own spaces. */
  spaces: ask,
  space: member,
  quarantine: owner,
  graph: member,
  relations: member,
  conflicts: member,
  open: member,
  known: member,
  path: member,
  belief: member,
  beliefs: member,
  traces: member,
  heads: member,
  shared: member,
  documents: member,
  document: member,
} as const satisfies Record<string, Rule>;
export type QueryKind = keyof typeof queries;

/** Rules by the value of `subscribe.filter.topic`. */
export const topics = {
  messages: ask,
  events: ask,
  graph: member,
  document: member,
} as const satisfies Record<string, Rule>;

type Named<Prefix extends string, Rules> = {
  readonly [Name in keyof Rules & string as `${Prefix} ${Name}`]: Rule;
};

function named<Prefix extends string, Rules extends Readonly<Record<string, Rule>>>(
  prefix: Prefix,
  rules: Rules,
): Named<Prefix, Rules> {
  return Object.fromEntries(
    Object.entries(rules).map(([name, rule]) => [`${prefix} ${name}`, rule]),
  ) as Named<Prefix, Rules>;
}

export const operations = {
  ...routes,
  ...named('say', { ...envelopes, ...edge }),
  ...named('space', inSpaces),
  ...named('query', queries),
  ...named('hear', topics),
  ...named('tool', mcpToolRules),
  ...named('a2a', a2aMethodRules),
};
export type Operation = keyof typeof operations;

/** The operation that each `ampmesh` command needs on a node, or `undefined` for commands that only use local files. */
export const commands = {
  ask: 'say broadcast',
  chat: 'POST /page/chats',
  jobs: 'say queue',
  queue: 'say queue',
  build: 'say announce',
  task: 'say queue',
  /** Claiming a task needs the same permission as announcing a capability. */
  land: 'say announce',
  flow: 'say queue',
  /** Reading the stored plans needs the same permission as announcing a capability. */
  deploy: 'say announce',
  rate: 'say judge',
  correct: 'say question',
  gaps: 'say question',
  notes: 'say question',
  trial: 'say broadcast',
  agents: 'GET /agents',
  events: 'GET /events',
  discover: 'query discover',
  search: 'say question',
  query: 'say question',
  share: 'say announce',
  models: 'GET /shared-models',
  tools: 'say award',
  call: 'say award',
  run: 'say queue',
  'decisions ask': 'say ballot',
  'agent run': 'say announce',
  'agent improve': 'GET /page/chats',
  mcp: 'say join',
  open: 'POST /page/links',
  status: 'GET /status',
  peers: 'GET /peers',
  approvals: 'GET /approvals',
  decisions: 'GET /decisions',
  mail: 'GET /mail',
  why: 'GET /trail',
  graph: 'POST /memory',
  traces: 'POST /memory',
  token: 'POST /tokens',
  people: 'GET /people',
  group: 'GET /people',
  mesh: 'GET /members',
  'access show': 'GET /access',
  invite: 'POST /invitations',
  space: 'GET /spaces',
  quotas: 'GET /quotas',
  doctor: 'GET /doctor',
  compact: 'POST /upkeep',
  purge: 'POST /upkeep',
  forget: 'POST /upkeep',
  'config reload': 'POST /upkeep',
  /** Reads the node's files directly, and calls the maintenance route to snapshot the store. */
  backup: undefined,
  link: undefined,
  whoami: undefined,
  read: undefined,
  conformance: undefined,
  access: undefined,
  restore: undefined,
  node: undefined,
  up: undefined,
  down: undefined,
  uninstall: undefined,
  cluster: undefined,
  add: undefined,
  remove: undefined,
  logs: undefined,
  service: undefined,
  init: undefined,
  config: undefined,
  demo: undefined,
  /** Starts a node of its own. */
  eval: undefined,
  sim: undefined,
  certificate: undefined,
  log: undefined,
  bench: undefined,
  completion: undefined,
} as const satisfies Record<string, Operation | undefined>;
