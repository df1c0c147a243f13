/** The capability records that announce an agent's skills. */

import { bidGuarantees } from '../../../protocol/auction/index.ts';
import {
  callsTag,
  idempotentTag,
  keepsGuarantee,
  termsGuarantee,
  vacancyGuarantee,
} from '../../../protocol/calls/index.ts';
import { qualify } from '../../../protocol/identity/environment.ts';
import { checkJson } from '../../../protocol/json.ts';
import { thinkingMark } from '../../../protocol/models/thinking.ts';
import { effectsMark } from '../../../protocol/own-marks.ts';
import { toAudienceTags } from '../../../protocol/privacy/index.ts';
import { isSourceSkill, operationTags, sourceSkill } from '../../../protocol/sources/index.ts';
import type { CapabilityAnnouncement } from '../../connection/index.ts';
import { listUsersMarks } from '../../request/index.ts';
import { describeTool, describeToolServer } from '../../tools/index.ts';
import { markVersion } from '../ratings/receipts.ts';
import type { AgentDefinition, SkillHandler } from '../types.ts';
import {
  audienceTag,
  isIdempotent,
  llmRuleOf,
  mustBeNamed,
  namedTag,
  tagOf,
  takesQuestions,
} from './define-skill.ts';
import { toJsonSchema } from './schema.ts';
import { listFormTags } from './skill-contracts.ts';

/** A capability record has 4 KiB. Larger schemas are left out of it, and are still checked. */
const schemaBytesMax = 2_000;

export function describeSkill(
  { skill, tags: own = [] }: Pick<SkillHandler, 'skill' | 'tags'>,
  environment: string,
  guarantees: readonly string[] = [bidGuarantees.calls],
): CapabilityAnnouncement {
  const schemas = { input: toJsonSchema(skill.input), output: toJsonSchema(skill.output) };
  const text = JSON.stringify(schemas);
  // A message must not have keys such as `prototype`.
  const fits = new TextEncoder().encode(text).length <= schemaBytesMax && checkJson(JSON.parse(text)).ok;
  const tags = [
    tagOf(skill.name, environment),
    callsTag,
    ...own,
    ...(isSourceSkill(skill.name) ? [sourceSkill.tag] : []),
    ...(isIdempotent(skill) ? [idempotentTag] : []),
    ...(skill.audience ? [audienceTag, ...toAudienceTags(skill.audience, 'with:')] : []),
    ...(mustBeNamed(skill) ? [namedTag] : []),
    ...listFormTags(skill, fits && (skill.input === undefined || schemas.input !== undefined)),
  ];
  const bidding = [
    thinkingMark,
    termsGuarantee,
    keepsGuarantee,
    vacancyGuarantee,
    ...(takesQuestions(skill) ? [] : [effectsMark]),
    ...listUsersMarks(skill.usersFrom),
    ...guarantees,
    ...(skill.bidsSeeInput ? [bidGuarantees.input] : []),
  ];

  return {
    capability: skill.name,
    text: skill.description,
    tags,
    ...(fits && schemas),
    guarantees: isSourceSkill(skill.name) ? operationTags : bidding,
  };
}

export function listCapabilities(
  { name, description, skills = [], onMessage }: AgentDefinition,
  did: string,
  environment = '',
  version?: string,
): CapabilityAnnouncement[] {
  const guarantees = [
    ...(version ? [markVersion(version)] : []),
    // `onMessage` sees only mail.
    ...(onMessage === undefined ? [bidGuarantees.calls] : []),
  ];
  const records = skills.flatMap((handler): CapabilityAnnouncement[] => {
    const { skill } = handler;
    const record = describeSkill(handler, environment, guarantees);
    // A shared tool has no key.
    if (llmRuleOf(skill) === 'hide' || skill.state !== undefined) return [record];
    return [record, { ...describeTool(did, skill), capability: `amp:tool:${skill.name}` }];
  });
  if (skills.length > 0) {
    records.push({
      ...describeToolServer(qualify('agent', name, environment), true),
      capability: 'amp:tools',
    });
  }
  return description === undefined ? records : [{ capability: 'amp:agent', text: description }, ...records];
}
