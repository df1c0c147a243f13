/** The causes in the error table of `docs/reference/protocol.md`. Only the manual uses them. */
import type { ErrorCode } from '../../protocol/errors.ts';

/**
 * Says when each error occurs, or is `undefined` if its name and its advice already say so.
 * A new code does not compile without an entry.
 */
export const errorCauses: Readonly<Record<ErrorCode, string | undefined>> = {
  'AMP-1001': undefined,
  'AMP-1002': 'The message, or one of its fields, exceeds a size limit.',
  'AMP-1003': undefined,
  'AMP-1004': undefined,
  'AMP-1005': 'A required field is missing, or a field has an invalid value.',
  'AMP-1006': undefined,
  'AMP-1007':
    'A message, stored job, workflow run or task board has a format version that this release of ampmesh cannot read.',
  'AMP-1008': 'A number in the message is not finite. For example, 1e999 is too large to represent.',
  'AMP-1009': undefined,
  'AMP-1010':
    'This code is not used at present. If a message is sent twice, the node repeats the `accepted` receipt.',
  'AMP-1011': 'The message or token had already expired when the node checked it.',
  'AMP-1012':
    'The timestamp of a message or record is too far in the future, compared with the node’s clock.',
  'AMP-1013': 'The sender has already used this `id` for a message with different content.',
  'AMP-1101':
    'The signature of a message or record is invalid. The content has changed, or was not signed with the author’s key.',
  'AMP-1102':
    'The node must sign a message for an agent, but the node does not have a signing key for that agent.',
  'AMP-1103': undefined,
  'AMP-1104':
    'The agent’s attachment record is missing or invalid. This signed record authorizes a node to act for the agent.',
  'AMP-1105': undefined,
  'AMP-1106':
    'The signing key is not authorized to sign messages for the sender (the agent in the field `from`).',
  'AMP-1201': undefined,
  'AMP-1202': 'The token is missing, wrong, expired or revoked.',
  'AMP-1203': undefined,
  'AMP-1204': undefined,
  'AMP-1205': undefined,
  'AMP-1206': undefined,
  'AMP-1207':
    'A web page connected from an origin that the node does not allow. This code is not used at present.',
  'AMP-1208': undefined,
  'AMP-1209': undefined,
  'AMP-1210': undefined,
  'AMP-1211': 'Your program tried to use an agent after the agent’s connection was closed.',
  'AMP-1212': undefined,
  'AMP-1213':
    'The token cannot be created. Its name may be in use, or its settings may be invalid. The mesh may also have too many tokens.',
  'AMP-1214': undefined,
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
  'AMP-1304': undefined,
  'AMP-1305': 'The data folder is a copy of another node’s, so this node does not run.',
  'AMP-1306':
    'The node met an internal error while it handled this request. It drops its unconfirmed writes and exits.',
  'AMP-1310': 'A packet or DHT record is too large to send to another node.',
  'AMP-1311': undefined,
  'AMP-1312': 'The swarm key (the shared secret of the mesh) is missing or has the wrong length.',
  'AMP-1313': undefined,
  'AMP-1314': undefined,
  'AMP-1330': undefined,
  'AMP-1331': 'The file exceeds the size limit, or exceeds the remaining storage quota of your access token.',
  'AMP-1332': undefined,
  'AMP-1333': undefined,
  'AMP-1334': 'No reachable node has the file, or the transfer failed.',
  'AMP-1335': undefined,
  'AMP-1401': undefined,
  'AMP-1402': undefined,
  'AMP-1403': 'The request refers to a message or text that the node cannot find.',
  'AMP-1404': undefined,
  'AMP-1405': undefined,
  'AMP-1406': 'Too few suitable agents offered to work on the request, or none offered.',
  'AMP-1407': 'The worker declined the task or failed at it, or no worker was found.',
  'AMP-1408':
    'A message about the task could not be delivered, or the worker disconnected and did not reconnect.',
  'AMP-1410': undefined,
  'AMP-1411': undefined,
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
  'AMP-1432':
    'A handler with `replay: strict` ran again and did not take its recorded steps, so its call has stopped.',
  'AMP-1501': undefined,
  'AMP-1502': 'The arguments of a command or call are missing, invalid or contradictory.',
  'AMP-1503': 'The command found no running node, or could not start one.',
  'AMP-1504': undefined,
  'AMP-1505': undefined,
  'AMP-1506':
    'The simulator could not load the behaviour file, which holds the code of the simulated agents.',
  'AMP-1507':
    'A call to an LLM failed. If you are replaying recorded LLM calls, this call may be missing from the recording.',
  'AMP-1508': undefined,
  'AMP-1520': undefined,
  'AMP-1521': 'The owner of a shared folder did not reply, or could not do what was asked.',
  'AMP-1522':
    'A valid call failed for another reason, such as an exception in a handler or an LLM that made no plan.',
  'AMP-1523': undefined,
  'AMP-1524': 'A key file, a folder or a node that ampmesh relies on is damaged, foreign or too old.',
  'AMP-1590':
    'The benchmark for agent search cannot read one of its data files, or found an invalid row in that file.',
  'AMP-1601': undefined,
  'AMP-1602': 'A signed record has expired, or its lifetime is outside the allowed range.',
  'AMP-1603':
    'An agent signed a record that it is not allowed to issue. For example, an agent may not rate its own work.',
  'AMP-1604':
    'The agent sent a signed record, but had already published a newer version. This code is not used at present.',
  'AMP-1605': 'An agent, token or node has published too many signed records, usually too many capabilities.',
  'AMP-1606': 'A vector was computed by a different embedding model. This code is not used at present.',
  'AMP-1607': undefined,
  'AMP-1608': undefined,
  'AMP-1609': undefined,
  'AMP-1610': 'The worker’s result does not match the `output` schema of its capability.',
  'AMP-1690': 'The embedding model or embedding service is missing, misconfigured or failing.',
  'AMP-1701':
    'A signed batch of knowledge graph edits is malformed. This error also applies to a snapshot, which combines many batches.',
  'AMP-1702': 'An edit to the knowledge graph has an invalid key or value.',
  'AMP-1703':
    'Another node claimed that an agent had signed two conflicting edits to the knowledge graph. The proof for this accusation was invalid.',
  'AMP-1704':
    'Each agent edits a knowledge graph through a writer, an object that signs the edits. The writer is busy, or has not been opened for this space.',
  'AMP-1705': undefined,
  'AMP-1706':
    'The knowledge graph has no entry with this id. This error also occurs if an agent tries to change another agent’s entry.',
  'AMP-1707':
    'The agent has reached a limit in the knowledge graph, such as the number of traces in a space.',
  'AMP-1708': 'The agent or token has used up its daily quota for writing claims.',
  'AMP-1720': undefined,
  'AMP-1721': undefined,
  'AMP-1722': undefined,
  'AMP-1723':
    'The agent keeps its own copy of the knowledge graph. The node sent data for this copy, and the data failed the agent’s verification.',
  'AMP-1802': undefined,
  'AMP-1803': undefined,
  'AMP-1804':
    'In sealed bidding, a bidder first sends a hash of its bid, and later the bid itself. This bid does not match its hash.',
  'AMP-1810': undefined,
  'AMP-1811':
    'The request for a team has invalid skills or an invalid size. This error also occurs if a team cannot form the requested subteam.',
  'AMP-1851': 'The list of voters for BFT consensus is missing or malformed, or belongs to a different vote.',
  'AMP-1852': 'The certificate of a decision is malformed, or does not prove the outcome.',
  'AMP-1853': 'A signed ballot belongs to a different vote, or was signed by an agent that is not a voter.',
  'AMP-1854': undefined,
  'AMP-1855':
    'The vote or answer is invalid. For example, it names an unknown option, or its sender is not a voter.',
  'AMP-1856': undefined,
  'AMP-1857': 'The vote cannot start, because its rule, options, deadline or voters are invalid.',
  'AMP-1858': undefined,
  'AMP-1859': 'No pending approval request has this id, or the id is ambiguous.',
  'AMP-1860': undefined,
  'AMP-1861': undefined,
  'AMP-1862': 'The skill names its `approvers`, and the answer came from somebody else.',
  'AMP-1901':
    'Too many gossip messages are in the simulated network at the same time. The simulator cannot track them all.',
  'AMP-1902': undefined,
  'AMP-1903': 'The options of a simulation are invalid, or its stored results cannot be used.',
  'AMP-1904': 'A simulation reached a state that violates one of its correctness checks.',
  'AMP-1905': undefined,
  'AMP-1906': 'An experiment on real nodes failed, for example because the nodes did not connect in time.',
  'AMP-1907':
    'The code of a simulated agent (its behaviour) threw an exception. This error also occurs if a function is async but must be synchronous.',
  'AMP-2001':
    'A majority of the keepers (the nodes that store jobs and queues) is down. If the mesh uses NATS instead, NATS is down or no running node has the setting `workStore`.',
  'AMP-2002': 'The task, job or workflow run does not exist, or is not visible to you.',
  'AMP-2003': 'You asked for a result, but the task or job ended without a result.',
  'AMP-2004': undefined,
  'AMP-2005':
    'The mesh has reached its limit of queues or of unfinished tasks, or its storage quota in NATS.',
  'AMP-2006': 'The schedule has an invalid cron pattern or time zone, or would never run.',
  'AMP-2007':
    'The nodes that store the queues are busy. They have too many waiting requests, or are still copying attached files.',
  'AMP-2008': undefined,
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
  'AMP-2102': 'The LLM agent has used up its own budget, or the budget that the requester gave it.',
  'AMP-2103': 'A source of the agent’s tools, such as an MCP server, does not answer or is misconfigured.',
  'AMP-2104': undefined,
  'AMP-2105':
    'A file from `ampmesh agent export` or an audit log is damaged, or needs a newer release of ampmesh.',
  'AMP-2106': undefined,
  'AMP-2107': 'A command must run in a sandbox, but bubblewrap is missing or cannot create namespaces.',
  'AMP-2108': 'The LLM that leads a build did not write a valid plan.',
  'AMP-2201':
    'The request does not identify one agent, for example because the name is unknown or ambiguous.',
  'AMP-2202':
    'An MCP client named a job, message or file that does not exist. This error also occurs if the client replies to a task that has ended.',
  'AMP-2203':
    'A client has too many jobs or tasks running at once. This limit applies to clients of MCP, A2A and the OpenAI API.',
  'AMP-2204':
    'A coding assistant tried to attach a forbidden file. The file is hidden, private or excluded, has credentials, or is outside the folder that the MCP server may read.',
  'AMP-2205':
    'You tried to add a command, coding agent or A2A agent to the mesh, but ampmesh cannot start or reach that program.',
  'AMP-2301': undefined,
  'AMP-2302':
    'The backup is incomplete or unreadable, or the target folder is unsuitable. The target folder must be empty and outside the node’s data folder.',
  'AMP-2303':
    '`ampmesh forget` cannot delete the agent. The agent belongs to another node, does not exist or is still connected.',
  'AMP-2304': undefined,
  'AMP-2305':
    'You asked the node to reload its configuration file. The node runs inside another program and has no such file.',
  'AMP-2306': undefined,
  'AMP-2401': undefined,
  'AMP-2402':
    'You asked to share an answer with the mesh, but the answer is private, too long or not cacheable.',
  'AMP-2403': undefined,
  'AMP-2404': '`ampmesh rate` did not find the job that you want to rate among your jobs in this mesh.',
  'AMP-2405':
    'The module with replaced rules cannot be loaded, or one of its rules failed or returned something invalid.',
  'AMP-2501': 'The sign-in link for the web UI was already used, or is older than 15 minutes.',
  'AMP-2502':
    'The web UI cannot show the job, workflow run or task board. The node does not know it, or you lack permission to see it.',
  'AMP-2503': 'The web UI showed outdated information. The file, job or request has since changed or ended.',
  'AMP-2701': 'No machine that is online shares a model of this name.',
  'AMP-2702': 'You are not in the audience of the model, or no server of it may read a private folder.',
  'AMP-2703': undefined,
  'AMP-2704': 'The server of a shared model cannot be reached, or its answer broke off.',
  'AMP-2705': undefined,
  'AMP-2801': 'A bundle differs from the one that its deployer has signed, or has an unsafe path.',
  'AMP-2802': 'A host cannot install the dependencies of a bundle.',
};
