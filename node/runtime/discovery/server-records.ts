/** Which announcements count across the boundary of a serve-only machine. */
import { type CapabilityRecord, isAboutDocuments } from '../../../discovery/capability-record.ts';
import { assistantTag, documentsCapability, modelsTag, toolsTag } from '../../../protocol/own-marks.ts';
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
