/** Checks values against a thin agent's JSON Schemas. The node does that work, so it matches patterns with RE2. */
import { RE2JS } from 're2js';
import { type Pattern, refuseSchema, SchemaValidator } from '../../protocol/json-schema/index.ts';
import { encodeValue } from '../calls/index.ts';
import { reasonOf } from '../connection/index.ts';
import type { Schema } from '../define/index.ts';

/** RE2 takes about one step of the validator for so many characters times instructions. */
const patternWorkPerStep = 8;
/** The instructions of all patterns of one schema. `a{1000}` has a thousand. */
const instructionsMax = 10_000;

/** A schema that describes values to LLMs and other agents, and leaves the check to `validate`. */
function describe(json: object, validate: Schema['~standard']['validate']): Schema {
  const standard = { validate, jsonSchema: { input: () => json } };
  return { '~standard': standard };
}

/** For the schema of another agent's skill, which that agent checks. */
export const toUncheckedSchema = (json: object): Schema => describe(json, (value) => ({ value }));

/** @throws AmpError AMP-1502 that names an invalid or unsupported keyword */
export function toCheckedSchema(what: string, json: object): Schema {
  const validator = new SchemaValidator(json, { what, compilePattern: createPatternCompiler(what) });

  return describe(json, async (value) => {
    // Bytes and dates are checked as the texts that the agent gets, and long integers as the nearest double.
    const { value: encoded = null } = await encodeValue(what, value);
    const found = validator.check(JSON.parse(JSON.stringify(encoded)));
    return found === undefined ? { value } : { issues: [found] };
  });
}

function createPatternCompiler(what: string): (source: string) => Pattern {
  let instructionCount = 0;

  return (source) => {
    let expression: RE2JS;
    try {
      expression = RE2JS.compile(source);
    } catch (error) {
      refuseSchema(what, `\`pattern\` needs the syntax of RE2 (${reasonOf(error)})`);
    }

    instructionCount += expression.programSize();
    if (instructionCount > instructionsMax) refuseSchema(what, 'its patterns are too large');
    return {
      stepsPerChar: expression.programSize() / patternWorkPerStep,
      test: (text) => expression.matcher(text).find(),
    };
  };
}
