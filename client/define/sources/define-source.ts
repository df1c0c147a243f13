/** A source in an agent's code. It is a read-only skill, so it runs wherever the agent does, also with replicas. */
import * as z from 'zod';
import {
  isSourceRequest,
  rareHitsMax,
  recordCharsMax,
  recordsMax,
  type SourceRecord,
  type SourceReply,
  type SourceRequest,
  sourceReplySchema,
  sourceRequestSchema,
  sourceSkill,
  type TimeWindow,
} from '../../../protocol/sources/index.ts';
import { postToSources } from '../../connection/index.ts';
import { aFunction, checkOptions, fail } from '../agent/options.ts';
import { defineSkill } from '../skills/define-skill.ts';
import type { SkillHandler } from '../types.ts';
import { collectData, type SourceData, sourceDataShape } from './source-data.ts';

type Records = readonly (string | SourceRecord)[];

/** The node checks an `operation`, so a new one needs no change here. */
const inputSchema = sourceRequestSchema.extend({
  kind: z.enum([...sourceRequestSchema.shape.kind.options, 'operation']),
  operation: z.looseObject({ kind: z.string() }).optional(),
});

export interface SourceInit extends SourceData {
  /** Answers cite it. Agents whose sources have the same name are replicas. */
  readonly name: string;
  /** Each machine has its own data, so a question asks one replica on every machine. @default false */
  readonly perMachine?: boolean;
  /** Also masks the credentials in the records of `lookup`, `match` and `changes`. @default false */
  readonly mask?: boolean;
  /** The records about one identifier or name. The identifier is untrusted text. */
  lookup?(identifier: string, window: TimeWindow): Records | Promise<Records>;
  /** The records that match a question. Each record may have a `score` from 0 to 1. */
  match?(text: string, window: TimeWindow): Records | Promise<Records>;
  /** The records that show what differs between the time window and the time before it. */
  changes?(window: TimeWindow): Records | Promise<Records>;
}

/**
 * Defines a source, for an agent's `skills`. Every question then asks it, without an LLM. Every member of the mesh can
 * read its records, unless `ampmesh add --with` gives it an audience.
 * @throws AmpError AMP-1502 for an invalid or unknown option
 */
export function defineSource(init: SourceInit): SkillHandler {
  checkOptions('defineSource', init, {
    name: z.string().regex(/^[\w-]{1,36}$/, 'expected up to 36 letters, digits, "_" and "-"'),
    ...sourceDataShape,
    perMachine: z.boolean().optional(),
    mask: z.boolean().optional(),
    lookup: aFunction.optional(),
    match: aFunction.optional(),
    changes: aFunction.optional(),
  });
  const hasData = (init.tables ?? init.log) !== undefined;
  const hasNoFinder = (init.lookup ?? init.match ?? init.changes) === undefined;
  if (hasNoFinder && !hasData) {
    fail(`The source ${init.name} needs \`tables\`, \`log\`, \`lookup\`, \`match\` or \`changes\`.`);
  }

  const served = defineSkill({
    name: `${sourceSkill.prefix}${init.name}`,
    description: sourceSkill.description,
    input: inputSchema,
    output: sourceReplySchema,
    readOnly: true,
    llm: 'hide',
  }).handle(async (input, { agent }, { signal }) => {
    const request = input.operation ?? input;
    const evaluate = (data: object) =>
      postToSources<SourceReply>(agent, 'evaluate', { name: init.name, request, ...data }, signal);

    if (isSourceRequest(input) && (init[input.kind] !== undefined || !hasData)) {
      const reply = await answer(init, input);
      return init.mask ? evaluate({ reply }) : reply;
    }
    return hasData ? evaluate(await collectData(init, request)) : { records: [] };
  });
  return { ...served, ...(init.perMachine && { tags: [sourceSkill.perMachineTag] }) };
}

async function answer(source: SourceInit, request: SourceRequest): Promise<SourceReply> {
  const { kind, text = '', identifiers = [], ...window } = request;
  if (kind === 'match') return { records: toRecords(await source.match?.(text, window)) };
  if (kind === 'changes') {
    return source.changes === undefined
      ? { records: [], notices: ['It does not report changes.'] }
      : { records: toRecords(await source.changes(window)) };
  }

  const found = identifiers.map(async (identifier) => {
    const records = toRecords(await source.lookup?.(identifier, window), recordsMax / identifiers.length);
    return records.map((record) => ({ ...record, identifier }));
  });
  return { records: (await Promise.all(found)).flat() };
}

/** `count` tells the reader how many there were. */
function toRecords(given: Records = [], countMax = rareHitsMax): SourceRecord[] {
  if (!Array.isArray(given)) fail('A source must return a list of texts or records.');
  return given.slice(0, Math.min(countMax, rareHitsMax)).map((hit) => {
    const { text, ...rest } = typeof hit === 'string' ? { text: hit } : hit;
    const shown =
      text.length <= recordCharsMax ? text : `${text.slice(0, recordCharsMax - 1).toWellFormed()}…`;
    return { count: given.length, ...rest, text: shown };
  });
}
