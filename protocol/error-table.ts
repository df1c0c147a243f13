/**
 * Every error code with its short name and the advice that ends its message. `docs/reference/errors.md` is generated from it.
 *
 * Ranges: 10xx messages, 11xx identity and signatures, 12xx the agent socket, 13xx storage and delivery,
 * 14xx spaces, threads and jobs, 15xx configuration and command line, 16xx discovery, 17xx knowledge graph,
 * 18xx coalitions and decisions, 19xx simulator. The codes from 2000 on are in `service-errors.ts`.
 */
import { serviceErrors } from './service-errors.ts';

export const errorTable = {
  'AMP-1001': { name: 'not-json', todo: 'Send one UTF-8 JSON object per text message.' },
  'AMP-1002': {
    name: 'too-large',
    todo: 'Stay below the stated limit. Upload large content as a file (a blob), and attach the file’s hash.',
  },
  'AMP-1003': { name: 'too-deep', todo: 'Reduce the nesting depth or the number of keys.' },
  'AMP-1004': {
    name: 'forbidden-key',
    todo: 'Rename the key. The keys `__proto__`, `constructor` and `prototype` are never accepted.',
  },
  'AMP-1005': {
    name: 'schema',
    todo: 'Correct the field that the error names. docs/reference/protocol.md has an example of each message.',
  },
  'AMP-1006': {
    name: 'unknown-type',
    todo: 'Use one of the message types that docs/reference/protocol.md shows with examples.',
  },
  'AMP-1007': { name: 'unknown-version', todo: 'Use the protocol version named in `welcome.features`.' },
  'AMP-1008': { name: 'bad-number', todo: 'Send finite numbers and safe integers only.' },
  'AMP-1009': {
    name: 'unknown-key',
    todo: 'Remove the key, or put your own data under `ext` (at most 4 KiB).',
  },
  'AMP-1010': { name: 'duplicate', todo: 'No action is needed: the node already accepted this message.' },
  'AMP-1011': {
    name: 'expired',
    todo: 'Send the message again. Set the field `at` to the current time, or increase the lifetime in `ttlMs`.',
  },
  'AMP-1012': { name: 'from-the-future', todo: 'Correct the clock of the sending machine.' },
  'AMP-1013': { name: 'conflicting-duplicate', todo: 'Use a new id for each message.' },
  'AMP-1101': {
    name: 'bad-signature',
    todo: 'Encode the message as canonical JSON (RFC 8785). Sign those bytes with the sender’s key.',
  },
  'AMP-1102': {
    name: 'key-not-here',
    todo: 'Connect the agent to this node first, or answer the node’s `sign_request`.',
  },
  'AMP-1103': { name: 'bad-did', todo: 'Use a did:key of an Ed25519 public key (did:key:z6Mk…).' },
  'AMP-1104': {
    name: 'bad-attachment',
    todo: 'Sign a new attachment record, which binds the agent to its node. Use a higher sequence number (`seq`) than before, and a lifetime of at most 24 h.',
  },
  'AMP-1105': {
    name: 'wrong-mesh',
    todo: 'Sign the message with the id of this node’s mesh, which is in `welcome.mesh`.',
  },
  'AMP-1106': {
    name: 'out-of-scope',
    todo: 'Reconnect the agent. When it connects, the agent authorizes its node to sign messages.',
  },
  'AMP-1201': { name: 'join-first', todo: 'Send a `join` message before anything else.' },
  'AMP-1202': {
    name: 'denied',
    todo: "If your token has expired or was revoked, ask the person who runs the node for a new token. The token for agents is the file `agent-token` in the node's data folder.",
  },
  'AMP-1203': {
    name: 'slow-down',
    todo: 'The rate limit was exceeded. Before you send more, wait for the time in `facts.retryAfterMs`.',
  },
  'AMP-1204': { name: 'join-timeout', todo: 'Send `join` within the stated time after connecting.' },
  'AMP-1205': {
    name: 'name-taken',
    todo: 'Choose another name, or join with the `resume` secret from the agent’s first `welcome` message. `ampmesh/client` stores that secret in `$AMPMESH_HOME/agents`. Only one running program can use the secret at a time.',
  },
  'AMP-1206': { name: 'already-joined', todo: 'Open a separate connection for each agent.' },
  'AMP-1207': {
    name: 'forbidden-origin',
    todo: 'Add the origin of your web page to the setting `origins`.',
  },
  'AMP-1208': { name: 'not-text', todo: 'Send text messages, one JSON object in each.' },
  'AMP-1209': {
    name: 'superseded',
    todo: 'No action is needed: a newer connection of the same agent replaced this one.',
  },
  'AMP-1210': {
    name: 'stopping',
    todo: 'This node is shutting down. Reconnect in a moment, or connect to another node.',
  },
  'AMP-1211': { name: 'closed', todo: 'Reconnect the agent to continue.' },
  'AMP-1212': {
    name: 'no-right',
    todo: 'Use the operator’s key (the file `token` in the node’s data folder). Or create a token that has this permission with `ampmesh token create`.',
  },
  'AMP-1213': {
    name: 'bad-token',
    todo: 'Give the token a unique name, valid permissions and an expiry in the future. `ampmesh token list` shows the existing tokens.',
  },
  'AMP-1214': { name: 'unknown-token', todo: 'Check the name with `ampmesh token list` or `people`.' },
  'AMP-1220': { name: 'bad-admission', todo: 'See `ampmesh mesh members` for the nodes and their DIDs.' },
  'AMP-1221': {
    name: 'too-many-connections',
    todo: 'Close connections that are not needed, or connect to another node.',
  },
  'AMP-1222': {
    name: 'serve-only',
    todo: 'Use a trusted or personal machine. An operator can lift the limit with `ampmesh access tighten MACHINE --undo`.',
  },
  'AMP-1229': {
    name: 'other-graph',
    todo: 'Give all agents of the environment the same graph: the option `graph`, the flag `--graph` or the variable `AMPMESH_GRAPH`.',
  },
  'AMP-1301': {
    name: 'store-failed',
    todo: 'Free disk space, or repair the disk and restart the node. The failed write was not confirmed to any client.',
  },
  'AMP-1302': {
    name: 'store-in-use',
    todo: 'Stop the other process, or use --data to give this node a different data folder.',
  },
  'AMP-1303': {
    name: 'store-damaged',
    todo: 'Restore the file from a backup. Or start the node with an empty data folder, and join the mesh again.',
  },
  'AMP-1304': {
    name: 'store-bad-text',
    todo: 'Replace each unpaired surrogate in the text, or store the data as bytes.',
  },
  'AMP-1305': {
    name: 'copied-key',
    todo: 'Give each machine a key of its own. Build images before their machine joins a mesh.',
  },
  'AMP-1306': {
    name: 'node-failed',
    todo: 'This is a bug in ampmesh: report it with the last line of the node’s log. Do not send the same request again, and check whether it took effect.',
  },
  'AMP-1310': {
    name: 'over-transport-limit',
    todo: 'Stay below the size limit (`bytesMax`). Upload large content as a file (a blob), and attach the file’s hash.',
  },
  'AMP-1311': {
    name: 'transport-start-failed',
    todo: 'Check the listen addresses. The port may be in use, or the address may not belong to this machine.',
  },
  'AMP-1312': {
    name: 'no-swarm-key',
    todo: 'Give the node the swarm key of its mesh, or configure the mesh as open.',
  },
  'AMP-1313': {
    name: 'unknown-topic',
    todo: 'Use one of the topics that the transport was created with.',
  },
  'AMP-1314': {
    name: 'dial-failed',
    todo: 'Check the address, and check that the other node is running. Both nodes must have the same swarm key (the shared secret of the mesh).',
  },
  'AMP-1330': { name: 'wrong-hash', todo: 'Upload content whose SHA-256 matches the hash in the URL.' },
  'AMP-1331': { name: 'blob-too-large', todo: 'Send a smaller file, or raise the setting `blobBytesMax`.' },
  'AMP-1332': {
    name: 'wrong-offset',
    todo: 'Send an HTTP HEAD request to learn how many bytes the node has. Then continue the upload from that offset.',
  },
  'AMP-1333': { name: 'bad-hash', todo: 'Give the file’s SHA-256 hash as 64 lower-case hexadecimal digits.' },
  'AMP-1334': { name: 'blob-not-found', todo: 'Try again when a node that stores the file is online.' },
  'AMP-1335': {
    name: 'blob-busy',
    todo: 'The node is at its limit of concurrent transfers. Try again in a moment.',
  },
  'AMP-1401': {
    name: 'not-a-member',
    todo: 'Join the space first. Its owner must send you an `invite` message, and you reply with an `accept` message.',
  },
  'AMP-1402': { name: 'unknown-space', todo: 'Name a space that this agent belongs to.' },
  'AMP-1403': {
    name: 'unknown-reference',
    todo: 'Refer to a message that was sent in this thread or space.',
  },
  'AMP-1404': { name: 'not-the-owner', todo: 'Ask an owner of the space to do this.' },
  'AMP-1405': { name: 'space-closed', todo: 'This space is closed. Create a new space.' },
  'AMP-1406': {
    name: 'nobody-offered',
    todo: 'If the error lists a failing agent, fix that agent. Otherwise rephrase the request, or start an agent that can handle the request.',
  },
  'AMP-1407': {
    name: 'task-not-done',
    todo: 'Give the task to another agent, or fix the cause of its failure.',
  },
  'AMP-1408': {
    name: 'task-not-delivered',
    todo: 'Give the task to another agent. `ampmesh mail` shows the message that was not delivered.',
  },
  'AMP-1410': {
    name: 'channel-closed',
    todo: 'Open a new channel. `facts.reason` says why the old channel ended.',
  },
  'AMP-1411': {
    name: 'channel-refused',
    todo: 'Check that the other agent is connected and accepts channels; `facts.reason` gives the cause.',
  },
  'AMP-1412': {
    name: 'channel-content',
    todo: 'Send at most 64 KiB at a time, and await each send. Upload larger content as a file.',
  },
  'AMP-1420': {
    name: 'bad-moderation',
    todo: 'See `ampmesh space show` for the members and the quarantined entries of a space.',
  },
  'AMP-1421': {
    name: 'quarantined',
    todo: 'Rephrase the entry, or ask an owner of the space to release it from quarantine.',
  },
  'AMP-1422': {
    name: 'no-such-space',
    todo: 'Give an id that `ampmesh space list` shows, or ask another node with --node.',
  },
  'AMP-1423': { name: 'space-full', todo: 'Continue in a new space.' },
  'AMP-1424': { name: 'topic-gap', todo: 'Use a queue for messages that must not be lost.' },
  'AMP-1430': {
    name: 'outcome-unknown',
    todo: 'Check whether the call took effect before you repeat it. Mark the skill `idempotent` if a repeat does no harm.',
  },
  'AMP-1431': {
    name: 'overloaded',
    todo: 'Call again later, start more replicas, or raise the skill’s `concurrency`.',
  },
  'AMP-1432': {
    name: 'replay-diverged',
    todo: 'Roll the agent back, cancel the call, or release it with "ampmesh queue retry --force". "ampmesh why ID" names the step that differs.',
  },
  'AMP-1501': { name: 'bad-config', todo: 'Correct the setting that this message names.' },
  'AMP-1502': { name: 'bad-usage', todo: 'See `ampmesh help`.' },
  'AMP-1503': {
    name: 'no-node',
    todo: 'Start a node with `ampmesh up` or `ampmesh node`, or name a running one with --node ws://host:port. `ampmesh demo` starts a mesh with agents.',
  },
  'AMP-1504': {
    name: 'bad-join-link',
    todo: 'Copy the whole link that `ampmesh invite` printed on the other machine.',
  },
  'AMP-1505': { name: 'timed-out', todo: 'Try again with a longer --timeout, or check `ampmesh status`.' },
  'AMP-1506': {
    name: 'bad-behaviour',
    todo: 'The file’s default export must be a function `(index, agentCount) => ({ on(message, context) {} })`. `ampmesh sim new` writes an example file.',
  },
  'AMP-1507': {
    name: 'model-failed',
    todo: 'Check that the model server is running, and check `url`, `name` and `key` under `model` in the agent file.',
  },
  'AMP-1508': {
    name: 'no-extras',
    todo: 'Restore the folder `extras/`, or install the package `ampmesh`, which has every part.',
  },
  'AMP-1520': { name: 'git-failed', todo: 'Fix what git reports, and try again.' },
  'AMP-1521': {
    name: 'owner-failed',
    todo: 'Check with `ampmesh agents` that the folder’s owner is online, and try again.',
  },
  'AMP-1522': { name: 'operation-failed', todo: 'Fix the cause that this message names, and try again.' },
  'AMP-1523': { name: 'already-running', todo: 'Wait for the other process, or stop it.' },
  'AMP-1524': { name: 'bad-local-state', todo: 'Repair what this message names, and try again.' },
  'AMP-1590': {
    name: 'bad-bench-data',
    todo: 'Correct the row; test/data/agent-search/README.md describes the format.',
  },
  'AMP-1601': {
    name: 'bad-record',
    todo: 'Send a record that matches its schema, encoded as canonical JSON (RFC 8785).',
  },
  'AMP-1602': { name: 'record-lifetime', todo: 'Sign a new record with a lifetime of at most 24 h.' },
  'AMP-1603': {
    name: 'record-authority',
    todo: 'Sign the record with the agent’s own key. Another key works only if the agent has authorized that key for the scope `records`.',
  },
  'AMP-1604': {
    name: 'rolled-back',
    todo: 'Increase the record’s sequence number (`seq`) above that of the agent’s earlier records. Then sign the record again.',
  },
  'AMP-1605': { name: 'record-quota', todo: 'Withdraw records that are no longer needed, or wait.' },
  'AMP-1606': {
    name: 'other-space',
    todo: 'Vectors from different embedding models cannot be compared. Embed the text again with the requested model.',
  },
  'AMP-1607': { name: 'bad-query', todo: 'Search with a text, or with one to 32 skills.' },
  'AMP-1608': {
    name: 'no-dht-index',
    todo: 'Start the node without `--index gossip`, or search with --via gossip.',
  },
  'AMP-1609': {
    name: 'unfit-input',
    todo: "Send content that matches the capability's `input` schema, or ask another agent.",
  },
  'AMP-1610': {
    name: 'unfit-output',
    todo: 'The result was still delivered. Check it before you use it.',
  },
  'AMP-1690': {
    name: 'embedder-failed',
    todo: 'Check the URL, key and model of the configured embedder. Until the problem is fixed, the built-in embedder is used.',
  },
  'AMP-1701': { name: 'bad-frame', todo: 'Send the record in the form that crdt/README.md shows.' },
  'AMP-1702': {
    name: 'bad-edit',
    todo: 'Use a plain JSON value of at most 32 KiB, and a key of at most 256 bytes. NaN, bigint, undefined and keys such as __proto__ are not allowed.',
  },
  'AMP-1703': {
    name: 'no-fork',
    todo: 'A valid proof consists of two different batches of edits with the same author and the same sequence number.',
  },
  'AMP-1704': {
    name: 'no-writer',
    todo: 'Open a writer for this agent and space before you edit the knowledge graph.',
  },
  'AMP-1705': {
    name: 'bad-claim',
    todo: 'Correct the field that the error names. crdt/graph/README.md lists the types of entry and their fields.',
  },
  'AMP-1706': { name: 'unknown-entity', todo: 'Use an id that a query of the knowledge graph returned.' },
  'AMP-1707': {
    name: 'memory-quota',
    todo: 'Retract some of the agent’s entries in this space, or wait and try again.',
  },
  'AMP-1708': {
    name: 'daily-writes',
    todo: 'Write again after midnight UTC. For a large import, connect with the operator’s key.',
  },
  'AMP-1720': { name: 'lease-held', todo: 'Wait until the lease expires, or ask its holder to release it.' },
  'AMP-1721': {
    name: 'outside-write-scope',
    todo: 'Write only to the permitted parts of the graph, or ask an owner of the space for access.',
  },
  'AMP-1722': {
    name: 'outside-read-scope',
    todo: 'Read only the permitted parts of the graph, or ask an owner of the space for access.',
  },
  'AMP-1723': {
    name: 'lying-node',
    todo: "Connect to another node. This node forwarded data that does not match its author's signature.",
  },
  'AMP-1802': { name: 'over-budget-bid', todo: 'Bid no more than the budget in the call for proposals.' },
  'AMP-1803': {
    name: 'unfit-bid',
    todo: 'Offer only skills that your agent has announced and that the requester asked for. Your `confidence` must be at least the requester’s `minConfidence`.',
  },
  'AMP-1804': {
    name: 'bad-opening',
    todo: 'Send exactly the offer and the random value (nonce) that you used to compute the hash.',
  },
  'AMP-1810': {
    name: 'bad-budget',
    todo: 'Request no more than the remaining budget. Amounts must be whole numbers and must not be negative.',
  },
  'AMP-1811': {
    name: 'bad-team-request',
    todo: 'Name one to 16 different skills and a team size of one or more.',
  },
  'AMP-1851': {
    name: 'bad-roster',
    todo: 'Sort the voters by DID, and include only one voter per node. Each owner must have fewer than one third of the voters.',
  },
  'AMP-1852': {
    name: 'bad-certificate',
    todo: 'Do not act on this certificate. Ask another voter for its copy.',
  },
  'AMP-1853': { name: 'foreign-vote', todo: 'Send the ballot to the vote for which it was signed.' },
  'AMP-1854': {
    name: 'bad-evidence',
    todo: 'No action is needed: the two messages do not prove misbehaviour.',
  },
  'AMP-1855': {
    name: 'bad-ballot',
    todo: 'Sign one ballot per voter, in the format that the decision requires.',
  },
  'AMP-1856': {
    name: 'outcome-mismatch',
    todo: 'Do not act on this certificate: a recount of its signed ballots gives a different outcome.',
  },
  'AMP-1857': {
    name: 'bad-decision',
    todo: 'Use a known voting rule and a deadline in the future. All voters must be members of the space.',
  },
  'AMP-1858': {
    name: 'unknown-decision',
    todo: 'Check the id. This node does not know the decision, or the decision has ended.',
  },
  'AMP-1859': {
    name: 'unknown-approval',
    todo: 'Name a pending request; `ampmesh approvals list` shows them.',
  },
  'AMP-1860': {
    name: 'not-approved',
    todo: 'Do not perform the action: a person denied it or did not answer in time.',
  },
  'AMP-1861': {
    name: 'too-much-waits',
    todo: 'Too many approval requests are pending. Try again after a person has answered some (`ampmesh approvals list`).',
  },
  'AMP-1862': {
    name: 'not-an-approver',
    todo: 'Answer with the token of one of them, or on the personal machine of one.',
  },
  'AMP-1901': {
    name: 'too-many-live-messages',
    todo: 'Publish less often, or shorten `seenTtlMs`, the time for which peers remember a message.',
  },
  'AMP-1902': {
    name: 'bad-scenario',
    todo: 'Correct the scenario file at the given line and column.',
  },
  'AMP-1903': {
    name: 'bad-experiment',
    todo: 'Check the scenario name, the seeds and the parameters. `ampmesh sim list` shows the built-in scenarios.',
  },
  'AMP-1904': {
    name: 'broken-invariant',
    todo: 'Run the printed command to reproduce the failure. To find the cause, simulate fewer peers or fewer faults.',
  },
  'AMP-1905': {
    name: 'not-deterministic',
    todo: 'Runs with the same seed must be identical. Look for code that uses a real clock, an unseeded random generator or an unordered iteration.',
  },
  'AMP-1906': {
    name: 'live-worker-failed',
    todo: 'Run fewer nodes or more worker processes, or stop other load on the machine.',
  },
  'AMP-1907': {
    name: 'behaviour-failed',
    todo: 'Fix the agent’s code at the given line. An error ends the agent, and a simulated run with it.',
  },
  ...serviceErrors,
} as const satisfies Record<`AMP-${string}`, { name: string; todo: string }>;
