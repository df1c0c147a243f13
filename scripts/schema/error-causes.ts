/** The "Cause" column of the error table in `docs/protocol.md`. Only the manual uses it, so it is not part of the runtime. */
import type { ErrorCode } from '../../protocol/errors.ts';

/** One sentence for each error code that says when it occurs. A new code does not compile without an entry. */
export const errorCauses: Readonly<Record<ErrorCode, string>> = {
  'AMP-1001': 'The message is not valid UTF-8 or not valid JSON.',
  'AMP-1002': 'The message, or one of its fields, exceeds a size limit.',
  'AMP-1003': 'The JSON is nested too deeply, or has too many keys or list items.',
  'AMP-1004': 'The JSON contains a key that could change the prototype of a JavaScript object.',
  'AMP-1005': 'A required field is missing, or a field has an invalid value.',
  'AMP-1006': 'The node does not know the `type` of the message.',
  'AMP-1007':
    'This release cannot read the format version of a message, a stored job, a workflow run or a task board.',
  'AMP-1008': 'A number in the message is not finite.',
  'AMP-1009': 'The message has a field that its type does not define.',
  'AMP-1010':
    'This code is not used at present. If a message is sent twice, the node repeats the `accepted` receipt.',
  'AMP-1011': 'The message or token had already expired when the node checked it.',
  'AMP-1012': 'The timestamp of a message or record is too far ahead of the node’s clock.',
  'AMP-1013': 'The sender has already used this `id` for a message with different content.',
  'AMP-1101': 'The signature of a message or record is not valid for its content and its author’s key.',
  'AMP-1102': 'The node has to sign a message on behalf of an agent, but has no private key for that agent.',
  'AMP-1103': 'A text that should be a DID or an agent key has the wrong format.',
  'AMP-1104':
    'The signed record with which an agent authorizes a node to act on its behalf (the attachment record) is missing or invalid.',
  'AMP-1105': 'The message or record was signed for a different mesh.',
  'AMP-1106': 'The message was signed with a key that may not sign for the agent in `from`.',
  'AMP-1201': 'The first message on the connection was not `join`.',
  'AMP-1202': 'The token is missing, wrong, expired or revoked.',
  'AMP-1203': 'The client sent too many messages or requests, or too many invalid ones.',
  'AMP-1204': 'The client connected, but did not send `join` in time.',
  'AMP-1205': 'Another agent on this node already has the name in `join`.',
  'AMP-1206': 'The client sent a second `join` on the same connection.',
  'AMP-1207':
    'A web page connected from an origin that the node does not allow. This code is not used at present.',
  'AMP-1208': 'The client sent a binary WebSocket frame.',
  'AMP-1209': 'The same agent connected again, so the node closed the older connection.',
  'AMP-1210': 'The node closed the connection because the node is shutting down.',
  'AMP-1211': 'The program used an agent whose connection was already closed.',
  'AMP-1212': 'The client’s token lacks the permission that this operation needs.',
  'AMP-1213':
    'The token cannot be created: its name is taken, its settings are invalid, or the mesh has too many tokens.',
  'AMP-1214': 'No token has the name that you want to revoke.',
  'AMP-1220':
    'The node refused to invite or remove a mesh member, for example because it is not one of the nodes that administer the mesh (the operators).',
  'AMP-1221': 'The token has reached its limit of connections to this node.',
  'AMP-1301': 'The node could not read or write its database, for example because the disk is full.',
  'AMP-1302': 'The database is already open. Usually, another node is using the same data folder.',
  'AMP-1303': 'The database file is damaged, or has a format that this release does not know.',
  'AMP-1304':
    'The node cannot store a text, because the text has an unpaired UTF-16 surrogate and so is not valid Unicode.',
  'AMP-1310': 'A packet or DHT record is too large to send to another node.',
  'AMP-1311': 'The node could not start its libp2p networking.',
  'AMP-1312': 'The swarm key (the shared secret of the mesh) is missing or has the wrong length.',
  'AMP-1313': 'The program used a gossipsub topic that is not configured on this node.',
  'AMP-1314': 'The node could not connect to another node.',
  'AMP-1330': 'The bytes of an uploaded or downloaded file do not match the file’s SHA-256 hash.',
  'AMP-1331': 'The file is larger than the size limit, or does not fit into the storage quota of this token.',
  'AMP-1332':
    'The offset of a resumed upload is invalid, or is greater than the number of bytes that the node has received.',
  'AMP-1333': 'The hash that identifies the file is not a SHA-256 in lower-case hexadecimal.',
  'AMP-1334': 'No reachable node has the file, or the transfer failed.',
  'AMP-1335': 'Too many files are already waiting to be fetched from other nodes.',
  'AMP-1401': 'The agent tried to use a space (a private group of agents) of which it is not a member.',
  'AMP-1402': 'The node does not know the space that the message names.',
  'AMP-1403': 'The request refers to a message or text that the node cannot find.',
  'AMP-1404': 'Only an owner of the space may do this, and the caller is not an owner.',
  'AMP-1405': 'The agent tried to change a space that its owner has closed.',
  'AMP-1406': 'No suitable agent offered to work on the request, or too few did.',
  'AMP-1407': 'The worker declined the task or failed at it, or no worker was found.',
  'AMP-1408': 'A message of the task could not be delivered, or the worker disconnected and did not return.',
  'AMP-1410': 'The channel (a stream between two agents) ended while the program was still using it.',
  'AMP-1411': 'A channel to the other agent could not be opened.',
  'AMP-1412': 'The content cannot be sent over a channel, for example because it is too large.',
  'AMP-1420':
    'A request to moderate a space was invalid. For example, it tried to remove an owner or a non-member.',
  'AMP-1421':
    'The entry may contain prompt injection, so the node withholds it from the members of the space.',
  'AMP-1422': 'No agent on this node belongs to a space with the given id.',
  'AMP-1501': 'A setting or a configuration file is invalid.',
  'AMP-1502': 'The arguments of a command or call are missing, invalid or contradictory.',
  'AMP-1503': 'The command found no running node, or could not start one.',
  'AMP-1504': 'The join link is empty, incomplete or malformed.',
  'AMP-1505': 'The operation did not finish within its time limit.',
  'AMP-1506':
    'The simulator could not load the behaviour file, which holds the code of the simulated agents.',
  'AMP-1507':
    'A call to an LLM failed. When recorded calls are replayed, this error can also mean that the call was not recorded.',
  'AMP-1590': 'A data file of the agent search benchmark is unreadable or has an invalid row.',
  'AMP-1601': 'A signed record, such as a capability or a task outcome, is malformed.',
  'AMP-1602': 'A signed record has expired, or its lifetime is outside the allowed range.',
  'AMP-1603':
    'The agent that signed the record is not allowed to issue such a record. For example, an agent may not rate its own work.',
  'AMP-1604':
    'The agent sent a signed record that is older than one that it has already published. This code is not used at present.',
  'AMP-1605': 'An agent, token or node has published too many signed records, usually too many capabilities.',
  'AMP-1606': 'A vector was computed by a different embedding model. This code is not used at present.',
  'AMP-1607': 'The search has neither a text nor a skill.',
  'AMP-1608': 'The client asked to search the DHT, but this node does not use the DHT to find agents.',
  'AMP-1609': 'The content of the task matches none of the worker’s `input` schemas.',
  'AMP-1610': 'The worker’s result does not match the `output` schema of its capability.',
  'AMP-1690': 'The embedding model or embedding service is missing, misconfigured or failing.',
  'AMP-1701':
    'A signed batch of edits to the knowledge graph is malformed, or a snapshot of such edits is malformed.',
  'AMP-1702': 'An edit to the knowledge graph has an invalid key or value.',
  'AMP-1703':
    'Another node accused an agent of signing two conflicting versions of its knowledge graph edits, but the proof was invalid.',
  'AMP-1704':
    'The writer (the object that signs an agent’s knowledge graph edits) is busy, or is not open for this space.',
  'AMP-1705': 'A claim, relation or other entry for the knowledge graph is malformed.',
  'AMP-1706':
    'The knowledge graph has no entry with this id, or the agent tried to change an entry that another agent wrote.',
  'AMP-1707':
    'The agent has reached a limit in the knowledge graph, such as the number of traces in a space.',
  'AMP-1708': 'The agent or token has used up its daily quota for writing claims.',
  'AMP-1720': 'The agent asked for a lease (a lock that expires), but another agent holds that lease.',
  'AMP-1721': 'The agent may not write to this part of the knowledge graph.',
  'AMP-1722': 'The agent may not read this part of the knowledge graph.',
  'AMP-1723':
    'The agent keeps its own copy of the knowledge graph, and its node sent data that failed verification.',
  'AMP-1802': 'The bid exceeds the budget that the requester set in the call for proposals (`cfp`).',
  'AMP-1803': 'The bid does not meet the conditions of the call for proposals, such as skills or confidence.',
  'AMP-1804':
    'In sealed bidding, a bidder first sends a hash of its bid. The bid that followed does not match that hash.',
  'AMP-1810': 'A team or one of its subteams needs more budget than is left.',
  'AMP-1811':
    'The request for a team has invalid skills or an invalid size, or asks for a subteam that the current team cannot form.',
  'AMP-1851': 'The list of voters for BFT consensus is missing, malformed or does not match the decision.',
  'AMP-1852': 'The certificate of a decision is malformed, or does not prove the outcome.',
  'AMP-1853': 'A signed vote is for another decision, or its signer is not one of the voters.',
  'AMP-1854': 'The evidence that a voter misbehaved is invalid.',
  'AMP-1855':
    'The vote or answer is invalid. For example, it names an unknown option, or its sender is not a voter.',
  'AMP-1856': 'The outcome in a decision’s certificate does not match the ballots in that certificate.',
  'AMP-1857': 'The vote cannot start, because its rule, options, deadline or voters are invalid.',
  'AMP-1858': 'The decision is unknown to this node, or has already ended.',
  'AMP-1859': 'The id matches no pending approval request, or matches several.',
  'AMP-1860': 'The action needs a person’s approval, and did not get it.',
  'AMP-1861': 'The agent, token or node has reached its limit of pending approval requests.',
  'AMP-1901': 'A simulation has more gossip messages in circulation than the simulator can track.',
  'AMP-1902': 'The scenario file of a simulation has an error.',
  'AMP-1903': 'The options of a simulation are invalid, or its stored results cannot be used.',
  'AMP-1904': 'A simulation reached a state that violates one of its correctness checks.',
  'AMP-1905':
    'Simulated code did something that cannot be reproduced from the seed, such as reading the real clock.',
  'AMP-1906': 'An experiment on real nodes failed, for example because the nodes did not connect in time.',
  'AMP-1907': 'The code of a simulated agent threw an error, or is asynchronous where that is not allowed.',
  'AMP-2001':
    'A majority of the nodes that store jobs and queues is down. In a mesh that uses NATS, the cause is that NATS is down or that no running node has the setting `workStore`.',
  'AMP-2002': 'The task, job or workflow run does not exist, or is not visible to you.',
  'AMP-2003': 'You asked for a result, but the task or job ended without a result.',
  'AMP-2004': 'The current state of the task, job or workflow run does not allow this operation.',
  'AMP-2005': 'The mesh has reached its limit of queues, or of unfinished tasks.',
  'AMP-2006': 'The schedule has an invalid cron pattern or time zone, or would never run.',
  'AMP-2007':
    'The nodes that store the queues are busy: too many requests are waiting, or attached files are still being copied.',
  'AMP-2008':
    'The task is no longer assigned to this worker, for example because the worker’s lease expired.',
  'AMP-2009':
    'Every matching agent failed five times in a row, so further attempts are paused (a circuit breaker).',
  'AMP-2010': 'The task tree has a duplicate id, an incomplete task, an unknown dependency or a cycle.',
  'AMP-2011': 'You started a recovery on a node that has no copy of the jobs and queues.',
  'AMP-2012':
    'The migration of jobs and queues between Raft and NATS cannot start, or there is nothing to migrate.',
  'AMP-2013': 'The node has not been invited to an invite-only mesh, or its swarm key is wrong.',
  'AMP-2601': 'The workflow definition is invalid or too large.',
  'AMP-2602': 'A step of the workflow failed, or refers to a value that an earlier step did not produce.',
  'AMP-2603': 'A workflow step breaks a rule, exceeds a limit of the run, or was denied by a person.',
  'AMP-2604': 'No agent was available to plan a workflow for the goal, or none of the plans was valid.',
  'AMP-2101': 'The prompt does not fit into the LLM’s context window.',
  'AMP-2102': 'The LLM agent has used up its own budget, or the budget that the requester gave it.',
  'AMP-2103': 'A source of the agent’s tools, such as an MCP server, does not answer or is misconfigured.',
  'AMP-2104': 'No node has the resources that the agent file lists under `needs`.',
  'AMP-2105': 'An exported agent or an audit log is damaged, or needs a newer release.',
  'AMP-2106': 'The operation needs the agent’s data folder, but the running agent has locked that folder.',
  'AMP-2201':
    'The request does not identify one agent, for example because the name is unknown or ambiguous.',
  'AMP-2202':
    'An MCP client named a job, message or file that does not exist, or replied to a task that has ended.',
  'AMP-2203': 'An MCP, A2A or OpenAI API client has reached its limit of running jobs or tasks.',
  'AMP-2204':
    'An assistant tried to attach a file that is hidden, or outside the folder that the MCP server may read.',
  'AMP-2205':
    'The command, coding agent or A2A agent that should join the mesh cannot be started or reached.',
  'AMP-2301': 'The data folder was written by a newer release, in a format that this release cannot read.',
  'AMP-2302': 'The backup is incomplete or unreadable, or the target folder is not empty or not allowed.',
  'AMP-2303':
    'The agent named in `ampmesh forget` belongs to another node, does not exist or is still connected.',
  'AMP-2304': 'The disk has too little free space to compact the database.',
  'AMP-2305': 'The node is embedded in a program, so it has no configuration file to reload.',
  'AMP-2306':
    'The message was not sent, because a node runs an older release that cannot read one of the message’s fields.',
  'AMP-2401': 'The table of word vectors that ships with ampmesh is missing or damaged.',
  'AMP-2402':
    'You asked to share an answer with the mesh, but the answer is private, too long or not cacheable.',
  'AMP-2403': 'Too few of the agents that were asked for an opinion gave one.',
  'AMP-2404': '`ampmesh rate` found no matching job of yours in this mesh.',
  'AMP-2501': 'The sign-in link for the web UI was already used, or is older than 15 minutes.',
  'AMP-2502':
    'The job, workflow run or task board is unknown to this node, or you may not see it in the web UI.',
  'AMP-2503': 'The file, job or request changed or ended after the web UI displayed it.',
};
