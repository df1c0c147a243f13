/** Which announcements count across the boundary of a serve-only machine. */
import {
  type CapabilityContext,
  type CapabilityRecord,
  capabilityForm,
  isAboutDocuments,
  isDocumentSummary,
} from '../../../discovery/capability-record.ts';
import type { IndexMessage } from '../../../discovery/index-messages.ts';
import { readRecordText } from '../../../discovery/signed-record.ts';
import type { JsonObject } from '../../../protocol/json.ts';
import {
  assistantTag,
  documentsCapability,
  modelsTag,
  noSummaryTag,
  toolsTag,
} from '../../../protocol/own-marks.ts';
import { isSourceSkill, sourceSkill } from '../../../protocol/sources/index.ts';
import type { PeerCore } from '../core/index.ts';

const otherOffers: readonly string[] = [modelsTag, toolsTag, assistantTag];

/** A server offers only its sources, and can use nothing of other machines. */
export function isWithinReach({ servers }: PeerCore, record: CapabilityRecord): boolean {
  return !servers.separates(record.node) || (!servers.hasSelf && offersOnlySource(record));
}

/** The texts are fixed, because requesters wait for the bid of an agent that has any other. */
function offersOnlySource(record: CapabilityRecord): boolean {
  const { capability, text, tags = [] } = record;
  const isOtherSkill = (tag: string) =>
    tag.startsWith('skill:') && !tag.startsWith(`skill:${sourceSkill.prefix}`);
  if (tags.some((tag) => otherOffers.includes(tag) || isOtherSkill(tag))) return false;

  if (isSourceSkill(capability)) return text === sourceSkill.description;
  return (
    isAboutDocuments(record) &&
    (capability !== documentsCapability.capability || text === documentsCapability.text)
  );
}

/**
 * Announcements reach every node, and a folder's topics are words of its documents. So beside servers, a folder is
 * announced as one without a summary. Returns `undefined` for a topic, and the same object if nothing changes.
 */
export function withoutSummary(claim: JsonObject): JsonObject | undefined {
  const tags = Array.isArray(claim.tags) ? claim.tags.map(String) : [];
  if (isDocumentSummary({ tags, capability: String(claim.capability) })) return undefined;
  const hasSummary = isAboutDocuments({ tags }) && !tags.includes(noSummaryTag);
  return hasSummary ? { ...claim, tags: [...tags, noSummaryTag] } : claim;
}

/** Leaves out the topics that their owner has not withdrawn yet, because it is offline or has just learned of the server. */
export function withoutTopics(message: IndexMessage, context: CapabilityContext): IndexMessage {
  if (!('records' in message)) return message;

  const records = message.records.filter(({ record }) => {
    const read = readRecordText(capabilityForm, record, context);
    return read.ok && !isDocumentSummary(read.value.body);
  });
  return { ...message, records };
}
