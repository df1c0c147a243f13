/** A machine's signed statement of its name, labels and sources. */
import * as z from 'zod';
import type { CapabilityRecord } from '../../../discovery/capability-record.ts';
import type { RecordForm } from '../../../discovery/signed-record.ts';
import { limits } from '../../../protocol/limits.ts';
import { labelPattern, labelsMax } from '../../../protocol/machines/index.ts';
import * as f from '../../../protocol/message-fields.ts';
import { assistantTag, documentsCapability, modelsTag, toolsTag } from '../../../protocol/own-marks.ts';
import { attachmentSchema } from '../../../protocol/records.ts';
import { sourceSkill } from '../../../protocol/sources/index.ts';

/** In base64, an entry is then the longest text that a packet may have. That is about 65 sources. */
export const entryBytesMax = (limits.stringLengthMax / 4) * 3;
/** The own entry that 0.8.0 has stored can have this size. */
const storedBytesMax = 90 * 1024;
/** In base64, the rest then fits into one direct message of 1 MiB. That is about 900 more. */
export const overflowBytesMax = 700 * 1024;

const words = z.array(z.string().max(64)).max(32);
const sourceSchema = z.strictObject({
  /** The agent's own signature that it runs on this machine. The attachment also saves the asker a DHT lookup. */
  attachment: attachmentSchema,
  capability: f.name,
  tags: words,
  guarantees: words,
});
export type ListedSource = z.infer<typeof sourceSchema>;

const entrySchema = z.strictObject({
  record: z.literal('machine'),
  mesh: f.name,
  node: f.did,
  /** The highest wins. */
  seq: f.unixMs,
  /** The machine's clock when it signed. No node refuses an entry for that, so that it can name the wrong clock. */
  at: f.unixMs,
  name: f.name,
  labels: z.array(z.string().regex(labelPattern)).max(labelsMax),
  sources: z.array(sourceSchema),
  /** While it relies on the DHT: the signed records of its shared models and tool servers, in base64url. */
  offers: z.array(z.string()),
  isEphemeral: z.boolean(),
  isRetired: z.boolean(),
  /** The node has further sources or offers, which did not fit. `roster-overflow.ts` has them. */
  isCut: z.boolean(),
  /** The node relies on the DHT, and is connected to a node that keeps no roster. */
  hasOlderNeighbour: z.boolean(),
  sig: z.string().regex(/^[\w-]{86}$/),
});
export type RosterEntry = z.infer<typeof entrySchema>;

export const entryForm: RecordForm<RosterEntry> = {
  domain: 'amp/1/machine',
  schema: entrySchema,
  bytesMax: storedBytesMax,
};

export const isOwnerRecord = ({ tags = [] }: Pick<CapabilityRecord, 'tags'>) =>
  documentsCapability.tags.every((tag) => tags.includes(tag));

export const isSourceRecord = (record: CapabilityRecord) =>
  record.withdrawn !== true && (isOwnerRecord(record) || record.tags?.includes(sourceSkill.tag) === true);

/** Every agent with skills is a tool server too. There may be thousands of such agents, so a search finds them. */
export const isOfferRecord = ({ capability, tags = [] }: CapabilityRecord) =>
  tags.includes(modelsTag) ||
  tags.includes(assistantTag) ||
  (tags.includes(toolsTag) && tags.includes('server') && capability !== 'amp:tools');
