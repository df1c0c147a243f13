/**
 * Checks values against a thin agent's JSON Schemas. The node does that work, for schemas and values that others have
 * written. So this validator counts its steps, stops at the first problem, and matches patterns with RE2, which common
 * libraries do not.
 */
import { RE2JS } from 're2js';
import * as z from 'zod';
import { thinLimits } from '../../protocol/connections/thin.ts';
import { fieldsOf } from '../../protocol/fields-of.ts';
import { cutText } from '../../protocol/text/cut-text.ts';
import { encodeValue } from '../calls/index.ts';
import { reasonOf } from '../connection/index.ts';
import { fail, type Schema } from '../define/index.ts';

type Path = readonly (string | number)[];
interface Problem {
  readonly message: string;
  readonly path: Path;
}
type Check = (value: unknown) => Problem | undefined;

const typeName = z.enum(['null', 'boolean', 'string', 'number', 'integer', 'array', 'object']);
const constant = z.union([z.string(), z.number(), z.boolean(), z.null()]);
const bound = z.number().optional();
const part = z.unknown().optional();
const parts = z.array(z.unknown()).optional();

/** Keywords that are neither here nor unsupported are annotations, such as `description` and `format`. */
const keywordsForm = z.object({
  $ref: z.string().optional(),
  type: z.union([typeName, z.array(typeName)]).optional(),
  enum: z.array(constant).optional(),
  const: constant.optional(),
  minimum: bound,
  maximum: bound,
  exclusiveMinimum: bound,
  exclusiveMaximum: bound,
  minLength: bound,
  maxLength: bound,
  pattern: z.string().max(1_000).optional(),
  minItems: bound,
  maxItems: bound,
  prefixItems: parts,
  items: part,
  required: z.array(z.string()).optional(),
  properties: z.record(z.string(), z.unknown()).optional(),
  additionalProperties: part,
  propertyNames: part,
  anyOf: parts,
  oneOf: parts,
  allOf: parts,
});
type Keywords = z.infer<typeof keywordsForm>;

export const supportedKeywords = Object.keys(keywordsForm.shape);
const unsupportedKeywords = new Set([
  ...[
    'not',
    'if',
    'contains',
    'uniqueItems',
    'multipleOf',
    'minProperties',
    'maxProperties',
    'patternProperties',
  ],
  ...['dependencies', 'dependentRequired', 'dependentSchemas', 'unevaluatedItems', 'unevaluatedProperties'],
  ...['$dynamicRef', '$recursiveRef'],
]);

/** RE2 takes about one step of this validator for so many characters times instructions. */
const patternWorkPerStep = 8;
/** The instructions of all patterns of one schema. `a{1000}` has a thousand. */
const instructionsMax = 10_000;

const problem = (message: string): Problem => ({ message, path: [] });
const within = (key: string | number, found: Problem | undefined) =>
  found && { ...found, path: [key, ...found.path] };
const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** A schema that describes values to LLMs and other agents, and leaves the check to `validate`. */
function describe(json: object, validate: Schema['~standard']['validate']): Schema {
  const standard = { validate, jsonSchema: { input: () => json } };
  return { '~standard': standard };
}

/** For the schema of another agent's skill, which that agent checks. */
export const toUncheckedSchema = (json: object): Schema => describe(json, (value) => ({ value }));

/** @throws AmpError AMP-1502 that names an invalid or unsupported keyword */
export function toCheckedSchema(what: string, json: object): Schema {
  const validator = new Validator(what, json);

  return describe(json, async (value) => {
    // Bytes and dates are checked as the texts that the agent gets, and long integers as the nearest double.
    const { value: encoded = null } = await encodeValue(what, value);
    const found = validator.check(JSON.parse(JSON.stringify(encoded)));
    return found === undefined ? { value } : { issues: [found] };
  });
}

class Validator {
  readonly #what: string;
  readonly #root: object;
  readonly #compiled = new Map<unknown, Check>();
  readonly #check: Check;
  #instructionCount = 0;
  #stepsLeft = 0;

  constructor(what: string, root: object) {
    this.#what = what;
    this.#root = root;
    this.#check = this.#compile(root);
  }

  check(value: unknown): Problem | undefined {
    this.#stepsLeft = thinLimits.schemaStepsMax;
    try {
      return this.#check(value);
    } catch (error) {
      // A reference to itself overflows the stack first.
      if (!(error instanceof RangeError)) throw error;
      return problem(`checking it takes more than ${thinLimits.schemaStepsMax} steps`);
    }
  }

  #spend(stepCount: number): void {
    this.#stepsLeft -= stepCount;
    if (this.#stepsLeft < 0) throw new RangeError('too many steps');
  }

  #refuse(why: string): never {
    return fail(`${this.#what} has a schema that cannot be used: ${why}.`);
  }

  #compile(schema: unknown = true): Check {
    if (typeof schema === 'boolean') return () => (schema ? undefined : problem('it is not allowed'));
    if (this.#compiled.has(schema)) return this.#compiled.get(schema)!;
    if (this.#compiled.size >= thinLimits.schemaPartsMax) {
      this.#refuse(`it has more than ${thinLimits.schemaPartsMax} parts`);
    }

    // It is registered first, because a part may refer to itself.
    const checks: Check[] = [];
    const check: Check = (value) => {
      this.#spend(checks.length);
      return findFirst(checks, (check) => check(value));
    };
    this.#compiled.set(schema, check);

    const keywords = this.#readKeywords(schema);
    checks.push(
      compileKind(keywords),
      compileNumber(keywords),
      this.#compileText(keywords),
      this.#compileList(keywords),
      this.#compileObject(keywords),
      ...this.#compileBranches(keywords),
    );
    return check;
  }

  #readKeywords(schema: unknown): Keywords {
    const { data, error } = keywordsForm.safeParse(schema);
    if (error !== undefined) {
      this.#refuse(`\`${error.issues[0]!.path.join('.')}\`: ${error.issues[0]!.message}`);
    }

    const unsupported = Object.keys(schema as object).find((key) => unsupportedKeywords.has(key));
    if (unsupported !== undefined) {
      this.#refuse(`\`${unsupported}\` is not supported, so check that in the handler`);
    }
    return data;
  }

  #compileText({ minLength = 0, maxLength = Infinity, pattern }: Keywords): Check {
    const expression = pattern === undefined ? undefined : this.#compilePattern(pattern);
    const hasBounds = minLength > 0 || maxLength < Infinity;

    return (value) => {
      if (typeof value !== 'string' || !(hasBounds || expression)) return undefined;
      this.#spend((value.length * (expression?.programSize() ?? 1)) / patternWorkPerStep);

      const { length } = [...value];
      if (length < minLength) return problem(`expected at least ${minLength} characters`);
      if (length > maxLength) return problem(`expected at most ${maxLength} characters`);
      return expression?.matcher(value).find() === false
        ? problem(`expected the pattern ${pattern}`)
        : undefined;
    };
  }

  #compilePattern(pattern: string): RE2JS {
    let expression: RE2JS;
    try {
      expression = RE2JS.compile(pattern);
    } catch (error) {
      this.#refuse(`\`pattern\` needs the syntax of RE2 (${reasonOf(error)})`);
    }

    this.#instructionCount += expression.programSize();
    if (this.#instructionCount > instructionsMax) this.#refuse('its patterns are too large');
    return expression;
  }

  #compileList({ minItems = 0, maxItems = Infinity, prefixItems = [], items }: Keywords): Check {
    const first = prefixItems.map((item) => this.#compile(item));
    const rest = this.#compile(items);

    return (value) => {
      if (!Array.isArray(value)) return undefined;
      if (value.length < minItems) return problem(`expected at least ${minItems} items`);
      if (value.length > maxItems) return problem(`expected at most ${maxItems} items`);

      this.#spend(value.length);
      return findFirst(value, (item, at) => within(at, (first[at] ?? rest)(item)));
    };
  }

  #compileObject({ required = [], properties = {}, additionalProperties, propertyNames }: Keywords): Check {
    const fields = new Map(Object.entries(properties).map(([key, one]) => [key, this.#compile(one)]));
    const rest = this.#compile(additionalProperties);
    const name = this.#compile(propertyNames);

    return (value) => {
      if (!isObject(value)) return undefined;
      const keys = Object.keys(value);
      this.#spend(keys.length + required.length);

      const missing = required.find((key) => !Object.hasOwn(value, key));
      if (missing !== undefined) return within(missing, problem('it is missing'));
      return findFirst(keys, (key) => within(key, name(key) ?? (fields.get(key) ?? rest)(value[key])));
    };
  }

  #compileBranches({ $ref, allOf = [], anyOf, oneOf }: Keywords): Check[] {
    const compileAll = (branches: readonly unknown[]) => branches.map((branch) => this.#compile(branch));
    const checks = compileAll($ref === undefined ? allOf : [this.#resolve($ref), ...allOf]);

    const fitting = (branches: readonly Check[], value: unknown) => {
      this.#spend(branches.length);
      return branches.filter((branch) => branch(value) === undefined).length;
    };
    const any = anyOf && compileAll(anyOf);
    const one = oneOf && compileAll(oneOf);
    if (any) {
      checks.push((value) => (fitting(any, value) > 0 ? undefined : problem('it fits nothing in `anyOf`')));
    }
    if (one) {
      checks.push((value) => (fitting(one, value) === 1 ? undefined : problem('it must fit one of `oneOf`')));
    }
    return checks;
  }

  #resolve(reference: string): unknown {
    const [start, ...steps] = reference.split('/');
    let target: unknown = start === '#' ? this.#root : undefined;

    for (const step of steps) {
      const key = step.replaceAll('~1', '/').replaceAll('~0', '~');
      target = Object.hasOwn(Object(target), key) ? fieldsOf(target)[key] : undefined;
    }
    return target ?? this.#refuse(`\`$ref\` must name a part of the same schema, as #/$defs/Name does`);
  }
}

function findFirst<Item>(items: readonly Item[], check: (item: Item, at: number) => Problem | undefined) {
  for (let at = 0; at < items.length; at++) {
    const found = check(items[at]!, at);
    if (found !== undefined) return found;
  }
  return undefined;
}

function compileKind({ type, enum: options, const: only }: Keywords): Check {
  const types = type && new Set<string>([type].flat());
  const allowed = options && new Set<unknown>(options);
  const wrongType = problem(`expected ${[...(types ?? [])].join(' or ')}`);
  const wrongOption = problem(cutText(`expected one of ${JSON.stringify(options)}`, 200));
  const wrongConstant = problem(cutText(`expected ${JSON.stringify(only)}`, 200));

  return (value) => {
    let kind: string = typeof value;
    if (value === null) kind = 'null';
    else if (Array.isArray(value)) kind = 'array';

    if (types && !types.has(kind) && !(types.has('integer') && Number.isInteger(value))) return wrongType;
    if (allowed?.has(value) === false) return wrongOption;
    return only === undefined || value === only ? undefined : wrongConstant;
  };
}

function compileNumber({ minimum, maximum, exclusiveMinimum, exclusiveMaximum }: Keywords): Check {
  return (value) => {
    if (typeof value !== 'number') return undefined;
    if (minimum !== undefined && value < minimum) return problem(`expected at least ${minimum}`);
    if (maximum !== undefined && value > maximum) return problem(`expected at most ${maximum}`);
    if (exclusiveMinimum !== undefined && value <= exclusiveMinimum) {
      return problem(`expected more than ${exclusiveMinimum}`);
    }
    if (exclusiveMaximum !== undefined && value >= exclusiveMaximum) {
      return problem(`expected less than ${exclusiveMaximum}`);
    }
    return undefined;
  };
}
