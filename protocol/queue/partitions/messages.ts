/** What nodes tell each other about partitions. Each message is the first line of a `partitions` packet. */
import * as z from 'zod';
import type { NodeId } from '../../brand.ts';
import * as f from '../../message-fields.ts';
import { queueLimits } from '../requests.ts';
import type { QueueStats } from '../task-record.ts';
import { partitionSetSchema } from './layout.ts';

const node = z.custom<NodeId>((value) => f.did.safeParse(value).success);
const whole = z.int().min(0);
const logName = z.string().regex(/^[a-z0-9]{1,24}_\d{1,3}$/);

const assignment = z.object({
  /** The node that should serve the partition. `term` is set once it does. */
  node: node.optional(),
  name: f.line.optional(),
  term: whole.optional(),
  /** A node that is copying the partition in order to take it over. */
  next: node.optional(),
  problem: f.line.optional(),
});
export type Assignment = z.infer<typeof assignment>;

const route = z.object({
  queue: f.name,
  set: partitionSetSchema,
  version: whole,
  /** Empty while the queue is moving. */
  partitions: z.array(assignment).max(queueLimits.partitionsMax),
});
export type QueueRoute = z.infer<typeof route>;

const statsForm = z.object({ totals: z.object({}), settings: z.object({}), schedules: z.array(z.unknown()) });
const heldLog = z.object({
  log: logName,
  /** Whether this node has read the log to its end. */
  isCurrent: z.boolean(),
  /** Set while this node serves the partition. */
  term: whole.optional(),
  stats: z.custom<QueueStats>((value) => statsForm.safeParse(value).success).optional(),
  problem: f.line.optional(),
  /** Whether the store answers, but no longer has the log. */
  isLost: z.boolean(),
});
export type HeldLog = z.infer<typeof heldLog>;

const table = z.object({
  routes: z.array(route),
  /** Abandoned logs, whose copies should be sent to the leader. */
  lost: z.array(z.object({ queue: f.name, log: logName, isMissing: z.boolean() })),
});
export type PartitionTable = z.infer<typeof table>;

export const partitionMessageSchema = z.discriminatedUnion('about', [
  /** To the leader of the shared log, once a second. `tableId` names the last table that the sender got. */
  z.object({ about: z.literal('report'), isWilling: z.boolean(), held: z.array(heldLog), tableId: f.line }),
  /** The reply. It omits a table that the node has already. */
  z.object({ about: z.literal('table'), tableId: f.line, table: table.optional() }),
  /** From a node with workers, once a second: it wants to know when these partitions have tasks. */
  z.object({ about: z.literal('watch'), logs: z.array(logName), workerCount: whole }),
  /** For each partition, the highest priority of a task that can start, or null if none can. */
  z.object({ about: z.literal('ready'), logs: z.array(z.tuple([logName, z.int().nullable()])) }),
  /** One page of a lost log's rows, in the packet's second line, and its confirmation. An empty `to` marks the last. */
  z.object({ about: z.enum(['copy', 'copied']), log: logName, to: f.line }),
]);
export type PartitionMessage = z.infer<typeof partitionMessageSchema>;
export type PartitionMessageOf<About> = PartitionMessage extends infer One
  ? One extends { about: infer Own }
    ? About extends Own
      ? One
      : never
    : never
  : never;
