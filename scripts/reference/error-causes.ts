/** The causes in `docs/reference/errors.md`. Only the manual uses them. */
import type { ErrorCode } from '../../protocol/errors.ts';

/** Says when each error occurs. A new code does not compile without an entry. */
export const errorCauses: Readonly<Record<ErrorCode, string>> = {
  'AMP-1001':
    'The message is not valid UTF-8, is not a JSON object, or has a text with half of a surrogate pair.',
  'AMP-1002': 'The message, or one of its fields, exceeds a size limit.',
  'AMP-1003':
    'The JSON is nested too deeply, has too many keys or list items, or has a key that is too long.',
  'AMP-1004': 'The JSON contains a key that could change the prototype of a JavaScript object.',
  'AMP-1005': 'A required field is missing, or a field has an invalid value.',
  'AMP-1006': 'The node does not know the `type` of the message.',
  'AMP-1007':
    'A message, stored job, workflow run or task board has a format version that this release cannot read. Or the node is too old for the request, such as `graph.set`.',
  'AMP-1008': 'A number in the message is not finite. For example, 1e999 is too large to represent.',
  'AMP-1009': 'The message has a field that is not defined for this message type.',
  'AMP-1010':
    'This code is not used at present. If a message is sent twice, the node repeats the `accepted` receipt.',
  'AMP-1011': 'The message or token had already expired when the node checked it.',
  'AMP-1012':
    'The timestamp of a message or record is too far in the future, compared with the node’s clock. The error also refuses a value that a very slow clock would date too early.',
  'AMP-1013': 'The sender has already used this `id` for a message with different content.',
  'AMP-1101':
    'The signature of a message or record is invalid. The content has changed, or was not signed with the author’s key.',
  'AMP-1102':
    'The node must sign a message for an agent, but the node does not have a signing key for that agent.',
  'AMP-1103': 'A text that should be a DID or an agent key has the wrong format.',
  'AMP-1104':
    'The agent’s attachment record is missing or invalid. This signed record authorizes a node to act for the agent.',
  'AMP-1105': 'The message or record was signed for a different mesh.',
  'AMP-1106':
    'The signing key is not authorized to sign messages for the sender (the agent in the field `from`).',
  'AMP-1201': 'The first message on the connection was not `join`.',
  'AMP-1202': 'The token is missing, wrong, expired or revoked.',
  'AMP-1203':
    'The client sent too many messages or requests, or too many invalid ones. Or it holds too many subscriptions.',
  'AMP-1204': 'The client connected, but did not send `join` in time.',
  'AMP-1205': 'The `join` message asks for a name that another agent on this node already uses.',
  'AMP-1206': 'The client sent a second `join` on the same connection.',
  'AMP-1207':
    'A web page connected from an origin that the node does not allow. This code is not used at present.',
  'AMP-1208': 'The client sent a binary WebSocket frame.',
  'AMP-1209': 'The same agent connected again, so the node closed the older connection.',
  'AMP-1210': 'The node closed the connection because the node is shutting down.',
  'AMP-1211': 'Your program tried to use an agent after the agent’s connection was closed.',
  'AMP-1212':
    'The client’s token lacks the permission that this operation needs. Or the client is outside the audience of what it asked for, or does not own it.',
  'AMP-1213':
    'The token, person or group cannot be created. Its name may be in use, or its settings may be invalid. The mesh may also have too many tokens.',
  'AMP-1214': 'No token, person, group or machine has the given name, or that person is not in the group.',
  'AMP-1220':
    'The node refused to invite or remove another node. For example, only an operator node may do this.',
  'AMP-1221': 'Too many connections to this node use the same access token.',
  'AMP-1222':
    'This machine or the receiver’s is serve-only, and the request is no question to one of its sources.',
  'AMP-1229':
    'The agent asks for another graph than the running agents of its environment use, or its node is too old for an own graph.',
  'AMP-1301': 'The node could not read or write its database, for example because the disk is full.',
  'AMP-1302': 'The database is already open. Usually, another node is using the same data folder.',
  'AMP-1303': 'The database file is damaged, or has a format that this release does not know.',
  'AMP-1304':
    'The node cannot store a text that is not valid Unicode. The text contains half of a UTF-16 surrogate pair.',
  'AMP-1305': 'The data folder is a copy of another node’s, so this node does not run.',
  'AMP-1306':
    'The node met an internal error while it handled this request. It drops its unconfirmed writes and exits.',
  'AMP-1310': 'A packet or DHT record is too large to send to another node.',
  'AMP-1311': 'The node could not start its libp2p networking.',
  'AMP-1312': 'The swarm key (the shared secret of the mesh) is missing or has the wrong length.',
  'AMP-1313': 'The program used a gossipsub topic that is not configured on this node.',
  'AMP-1314': 'The node could not connect to another node.',
  'AMP-1330': 'The bytes of an uploaded or downloaded file do not match the file’s SHA-256 hash.',
  'AMP-1331': 'The file exceeds the size limit, or exceeds the remaining storage quota of your access token.',
  'AMP-1332':
    'A client tried to resume an upload at an invalid offset. For example, the offset is beyond the bytes that the node has received.',
  'AMP-1333': 'The hash that identifies the file is not a SHA-256 in lower-case hexadecimal.',
  'AMP-1334': 'No reachable node has the file, or the transfer failed.',
  'AMP-1335': 'Too many files are already waiting to be fetched from other nodes.',
  'AMP-1401':
    'The agent tried to use a space (a private group of agents), but is not a member of it, or is a member that may only read.',
  'AMP-1402': 'The message names a space that the node does not know.',
  'AMP-1403': 'The request refers to a message, event or text that the node cannot find.',
  'AMP-1404': 'Only an owner of the space may do this, and the caller is not an owner.',
  'AMP-1405': 'The agent tried to change a space, but the owner of the space has closed it.',
  'AMP-1406': 'Too few suitable agents offered to work on the request, or none offered.',
  'AMP-1407':
    'The worker declined the task or failed at it, or no worker was found. For a coalition, a part got no bid or stayed undone, and `facts.missing` names it.',
  'AMP-1408':
    'A message about the task could not be delivered, or the worker disconnected and did not reconnect.',
  'AMP-1410': 'The channel (a stream between two agents) ended while the program was still using it.',
  'AMP-1411': 'A channel to the other agent could not be opened.',
  'AMP-1412': 'The content cannot be sent over a channel, for example because it is too large.',
  'AMP-1420':
    'A request to moderate a space was invalid. For example, it tried to remove an owner or a non-member.',
  'AMP-1421':
    'An entry in a space may contain prompt injection. The node therefore hides the entry from the members (quarantine).',
  'AMP-1422': 'No agent on this node belongs to a space with the given id.',
  'AMP-1423': 'A space has reached its limit of entries or bytes, so its history lacks this message.',
  'AMP-1424': 'Some messages of a topic did not reach this subscriber.',
  'AMP-1430': 'The worker’s process ended during a call, which may or may not have taken effect.',
  'AMP-1431':
    'No replica started the call, because its queue was full or the call could not have met its deadline.',
  'AMP-1432': 'A durable handler ran again and did not take its recorded steps, so its call has stopped.',
  'AMP-1501': 'A setting or a configuration file is invalid.',
  'AMP-1502': 'The arguments of a command or call are missing, invalid or contradictory.',
  'AMP-1503':
    'The command found no running node, could not start one, or could not connect to it, for example because its TLS certificate was rejected.',
  'AMP-1504': 'The join link is empty, incomplete or malformed.',
  'AMP-1505': 'The operation did not finish within its time limit.',
  'AMP-1506':
    'The simulator could not load the behaviour file, which holds the code of the simulated agents.',
  'AMP-1507':
    'A call to an LLM failed. If you are replaying recorded LLM calls, this call may be missing from the recording.',
  'AMP-1508':
    'A demo, a benchmark or a built-in scenario was requested, but the folder `extras/` was deleted. Or a command needs a library that `ampmesh-slim` leaves out. The message then has the command that installs it.',
  'AMP-1520': 'Git could not be started, failed, or cannot use a repository or a bundle.',
  'AMP-1521': 'The owner of a shared folder did not reply, or could not do what was asked.',
  'AMP-1522':
    'A valid call failed for another reason, such as an exception in a handler or an LLM that made no plan.',
  'AMP-1523': 'Another process is already doing this work on this machine.',
  'AMP-1524': 'A key file, a folder or a node that ampmesh relies on is damaged, foreign or too old.',
  'AMP-1590':
    'The benchmark for agent search cannot read one of its data files, or found an invalid row in that file.',
  'AMP-1601': 'A signed record, such as a capability or a task outcome, is malformed.',
  'AMP-1602': 'A signed record has expired, or its lifetime is outside the allowed range.',
  'AMP-1603':
    'A record was signed by a key that may not issue it. For example, an agent may not rate its own work, and only an operator may admit a node.',
  'AMP-1604':
    'The agent sent a signed record, but had already published a newer version. This code is not used at present.',
  'AMP-1605': 'An agent, token or node has published too many signed records, usually too many capabilities.',
  'AMP-1606': 'A vector was computed by a different embedding model. This code is not used at present.',
  'AMP-1607': 'A search for agents contains no search text and no skill.',
  'AMP-1608': 'The client asked to search the DHT, but this node does not use the DHT to find agents.',
  'AMP-1609': 'The content of the task matches none of the worker’s `input` schemas.',
  'AMP-1610': 'The worker’s result does not match the `output` schema of its capability.',
  'AMP-1690': 'The embedding model or embedding service is missing, misconfigured or failing.',
  'AMP-1701':
    'A signed batch of knowledge graph edits is malformed. This error also applies to a snapshot, which combines many batches.',
  'AMP-1702': 'An edit to the knowledge graph has an invalid key or value.',
  'AMP-1703':
    'Another node claimed that an agent had signed two conflicting edits to the knowledge graph. The proof for this accusation was invalid.',
  'AMP-1704':
    'Each agent edits a knowledge graph through a writer, an object that signs the edits. The writer is busy, or has not been opened for this space.',
  'AMP-1705':
    'A claim, relation or other entry for the knowledge graph is malformed, or has the id of an erased claim.',
  'AMP-1706':
    'The knowledge graph has no entry with this id. This error also occurs if an agent tries to change another agent’s entry.',
  'AMP-1707':
    'The agent has reached a limit in the knowledge graph, such as the number of its traces, the size of a document, or the number of writes that wait for a connection.',
  'AMP-1708': 'The agent or token has used up its daily quota for writing claims.',
  'AMP-1720': 'The agent asked for a lease (a lock that expires), but another agent holds that lease.',
  'AMP-1721': 'The agent may not write to this part of the knowledge graph.',
  'AMP-1722': 'The agent may not read this part of the knowledge graph.',
  'AMP-1723':
    'The agent keeps its own copy of the knowledge graph. The node sent data for this copy, and the data failed the agent’s verification.',
  'AMP-1802': 'The bid exceeds the budget that the requester set in the call for proposals (`cfp`).',
  'AMP-1803': 'The bid does not meet the conditions of the call for proposals, such as skills or confidence.',
  'AMP-1804':
    'In sealed bidding, a bidder first sends a hash of its bid, and later the bid itself. This bid does not match its hash.',
  'AMP-1810': 'A team or one of its subteams needs more budget than is left.',
  'AMP-1811':
    'The request for a team has invalid skills, an invalid size or too many parts. This error also occurs if a team cannot form the requested subteam.',
  'AMP-1851': 'The list of voters for BFT consensus is missing or malformed, or belongs to a different vote.',
  'AMP-1852': 'The certificate of a decision is malformed, or does not prove the outcome.',
  'AMP-1853': 'A signed ballot belongs to a different vote, or was signed by an agent that is not a voter.',
  'AMP-1854': 'Two messages were presented as proof that a voter misbehaved, but this proof is invalid.',
  'AMP-1855':
    'The vote or answer is invalid. For example, it names an unknown option, or its sender is not a voter.',
  'AMP-1856':
    'The certificate of a vote states an outcome that does not match the certificate’s own ballots.',
  'AMP-1857':
    'The vote cannot start. Its rule, options, deadline or voters are invalid, or too many voters did not answer their invitations. `facts.absent` names such voters.',
  'AMP-1858': 'The decision is unknown to this node, or has already ended.',
  'AMP-1859':
    'No pending approval request has this id, the request was already answered, or the id is ambiguous.',
  'AMP-1860': 'The action needs a person’s approval, but no person approved the action.',
  'AMP-1861': 'The agent, token or node has reached its limit of pending approval requests.',
  'AMP-1862': 'The skill names its `approvers`, and the answer came from somebody else.',
  'AMP-1901':
    'Too many gossip messages are in the simulated network at the same time. The simulator cannot track them all.',
  'AMP-1902': 'The scenario file of a simulation has an error.',
  'AMP-1903': 'The options of a simulation are invalid, or its stored results cannot be used.',
  'AMP-1904': 'A simulation reached a state that violates one of its correctness checks.',
  'AMP-1905':
    'Code in a simulation did something that makes the run unrepeatable, such as reading the real clock.',
  'AMP-1906': 'An experiment on real nodes failed, for example because the nodes did not connect in time.',
  'AMP-1907':
    'The code of a simulated agent (its behaviour) threw an exception. This error also occurs if a function is async but must be synchronous.',
  'AMP-2001':
    'A majority of the keepers (the nodes that store jobs and queues) is down. If the mesh uses NATS instead, NATS is down or no running node has the setting `workStore`.',
  'AMP-2002':
    'The task, job, workflow run, task board or key of a state does not exist, or is not visible to you.',
  'AMP-2003': 'You asked for a result, but the task or job ended without a result.',
  'AMP-2004': 'The current state of the task, job or workflow run does not allow this operation.',
  'AMP-2005':
    'The mesh has reached its limit of queues, schedules or unfinished tasks, or its storage quota in NATS.',
  'AMP-2006': 'The schedule has an invalid cron pattern or time zone, or would never run.',
  'AMP-2007':
    'The nodes that store the queues are busy. They have too many waiting requests, are still copying attached files, or are moving the queue.',
  'AMP-2008':
    'The task is no longer assigned to this worker, for example because the worker’s lease expired.',
  'AMP-2009':
    'Each matching agent has failed five times in a row. A circuit breaker therefore pauses further attempts.',
  'AMP-2010':
    'A tree of dependent tasks is invalid. The tree has a duplicate id, an incomplete task, an unknown dependency or a cycle.',
  'AMP-2011': 'You tried to recover the jobs and queues on a node that has no copy of them.',
  'AMP-2012':
    'Jobs and queues cannot be moved between the built-in Raft group and NATS. The migration cannot start, or there is nothing to move.',
  'AMP-2014':
    'A queue cannot get the requested number of partitions, or a request needs something that a queue with several partitions does not support.',
  'AMP-2013':
    'The mesh accepts only invited nodes, and this node has no invitation. The node may also have the wrong swarm key (the shared secret of the mesh).',
  'AMP-2601': 'The workflow definition is invalid or too large.',
  'AMP-2602': 'A step of the workflow failed, or refers to a value that an earlier step did not produce.',
  'AMP-2603':
    'A workflow step violates a rule of the mesh, or exceeds a limit of the workflow run. This error also occurs if a person denies the step.',
  'AMP-2604':
    'You asked for a workflow to be planned from a goal. No agent was available for the planning, or all the plans were invalid.',
  'AMP-2101': 'The prompt does not fit into the LLM’s context window.',
  'AMP-2102':
    'The agent has used up its own budget, or the budget of a request that it works for. A request’s budget also ends when its requester is gone.',
  'AMP-2103': 'A source of the agent’s tools, such as an MCP server, does not answer or is misconfigured.',
  'AMP-2104': 'The agent file requires resources in its field `needs`, but no node has those resources.',
  'AMP-2105':
    'A file from `ampmesh agent export` or an audit log is damaged, or needs a newer release of ampmesh.',
  'AMP-2106':
    'The operation needs the agent’s data folder, but the agent is running and has locked the folder.',
  'AMP-2107': 'A command must run in a sandbox, but bubblewrap is missing or cannot create namespaces.',
  'AMP-2108': 'The LLM that leads a build did not write a valid plan.',
  'AMP-2201':
    'The request does not identify one agent, for example because the name is unknown or ambiguous.',
  'AMP-2202':
    'An MCP client named a job, message or file that does not exist. This error also occurs if the client replies to a task that has ended.',
  'AMP-2203':
    'A client of MCP, A2A or the OpenAI API has too many jobs or tasks running at once. Or an assistant has sent too many messages in a row without a person.',
  'AMP-2204':
    'A coding assistant tried to attach a forbidden file. The file is hidden, private or excluded, has credentials, or is outside the folder that the MCP server may read.',
  'AMP-2205':
    'ampmesh cannot start or reach a command, coding agent or A2A agent that you added, or too many of its tasks failed in a row.',
  'AMP-2301': 'The data folder was written by a newer release, in a format that this release cannot read.',
  'AMP-2302':
    'The backup is incomplete or unreadable, or the target folder is unsuitable. The target folder must be empty and outside the node’s data folder.',
  'AMP-2303':
    '`ampmesh forget` cannot delete the agent. The agent belongs to another node, does not exist or is still connected.',
  'AMP-2304': 'The disk has too little free space to compact the database.',
  'AMP-2305':
    'You asked the node to reload its configuration file. The node runs inside another program and has no such file.',
  'AMP-2401': 'The table of word vectors that ships with ampmesh is missing or damaged.',
  'AMP-2402':
    'You asked to share an answer with the mesh, but the answer is private, too long or not cacheable.',
  'AMP-2403': 'Several agents were asked for their opinion, but too few answered.',
  'AMP-2404': '`ampmesh rate` did not find the job that you want to rate among your jobs in this mesh.',
  'AMP-2405':
    'The module with replaced rules cannot be loaded, or one of its rules failed or returned something invalid.',
  'AMP-2501': 'The sign-in link for the web UI was already used, or is older than 15 minutes.',
  'AMP-2502':
    'The web UI cannot show the job, workflow run or task board. The node does not know it, or you lack permission to see it.',
  'AMP-2503': 'The web UI showed outdated information. The file, job or request has since changed or ended.',
  'AMP-2701': 'No machine that is online shares a model of this name.',
  'AMP-2702': 'You are not in the audience of the model, or no server of it may read a private folder.',
  'AMP-2703': 'A budget of the shared model does not cover the call.',
  'AMP-2704':
    'A call to a shared model gave no usable answer. The mesh shares no LLM, the server failed or cannot be reached, or the prompt is too long. Or the reply was cut off, filtered or refused, or twice did not fit the `choices` or the `schema`.',
  'AMP-2705': 'No server that is online shares a tool with this id.',
  'AMP-2801': 'A bundle differs from the one that its deployer has signed, or has an unsafe path.',
  'AMP-2802': 'A host cannot install the dependencies of a bundle.',
};
