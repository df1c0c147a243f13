/** Compiles a JSON Schema into one function for each of its parts, and counts the steps that a check takes. */
import { fieldsOf } from '../fields-of.ts';
import { cutText } from '../text/cut-text.ts';
import { type Keywords, readKeywords, refuseSchema } from './keywords.ts';
import type { Pattern } from './pattern.ts';

export const schemaLimits = {
  /** The subschemas of one JSON Schema. */
  partsMax: 1_000,
  /** The work of checking one value against a schema. A field or an item takes about six steps. */
  stepsMax: 3_000_000,
} as const;

interface Problem {
  readonly message: string;
  readonly path: readonly (string | number)[];
  /** The pattern that a text does not match. */
  readonly pattern?: string;
  /** The check ran out of steps, so the value may fit all the same. */
  readonly isUndecided?: true;
}
type Check = (value: unknown) => Problem | undefined;

interface ValidatorInit {
  /** The schema's owner, as the start of a sentence. */
  readonly what?: string;
  /** Without this function, `pattern` is ignored and `patternProperties` is refused. */
  readonly compilePattern?: (source: string) => Pattern;
}

/** Counting a text's characters takes about one step for so many of them. */
const countedCharsPerStep = 8;

const problem = (message: string): Problem => ({ message, path: [] });
const within = (key: string | number, found: Problem | undefined) =>
  found && { ...found, path: [key, ...found.path] };
const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

export class SchemaValidator {
  readonly #what: string;
  readonly #compilePattern: ValidatorInit['compilePattern'];
  readonly #root: object;
  readonly #compiled = new Map<unknown, Check>();
  readonly #check: Check;
  #stepsLeft = Infinity;

  /** @throws AmpError AMP-1502 that names an invalid or unsupported keyword */
  constructor(root: object, { what = 'The value', compilePattern }: ValidatorInit = {}) {
    this.#what = what;
    this.#compilePattern = compilePattern;
    this.#root = root;
    this.#check = this.#compile(root);
  }

  /** Returns the first problem of a JSON value, or `undefined` if it fits. */
  check(value: unknown): Problem | undefined {
    this.#stepsLeft = schemaLimits.stepsMax;
    try {
      return this.#check(value);
    } catch (error) {
      // A reference to itself overflows the stack first.
      if (!(error instanceof RangeError)) throw error;
      return { ...problem(`checking it takes more than ${schemaLimits.stepsMax} steps`), isUndecided: true };
    }
  }

  #spend(stepCount: number): void {
    this.#stepsLeft -= stepCount;
    if (this.#stepsLeft < 0) throw new RangeError('too many steps');
  }

  #refuse(why: string): never {
    return refuseSchema(this.#what, why);
  }

  #compile(schema: unknown = true): Check {
    if (typeof schema === 'boolean') return () => (schema ? undefined : problem('it is not allowed'));
    if (this.#compiled.has(schema)) return this.#compiled.get(schema)!;
    if (this.#compiled.size >= schemaLimits.partsMax) {
      this.#refuse(`it has more than ${schemaLimits.partsMax} parts`);
    }

    // The check is registered before it is filled, because a part of a schema may refer to itself.
    const checks: Check[] = [];
    const check: Check = (value) => {
      this.#spend(checks.length);
      return findFirst(checks, (check) => check(value));
    };
    this.#compiled.set(schema, check);

    const keywords = readKeywords(this.#what, schema);
    checks.push(
      this.#compileKind(keywords),
      compileNumber(keywords),
      this.#compileText(keywords),
      this.#compileList(keywords),
      this.#compileObject(keywords),
      ...this.#compileBranches(keywords),
    );
    return check;
  }

  #compileKind({ type, enum: options, const: only }: Keywords): Check {
    const types = type && new Set<string>([type].flat());
    const wrongType = problem(`expected ${[...(types ?? [])].join(' or ')}`);
    const isOption = options && this.#compileMembership(options);
    const wrongOption = problem(cutText(`expected one of ${JSON.stringify(options)}`, 200));
    const isConstant = only === undefined ? undefined : this.#compileMembership([only]);
    const wrongConstant = problem(cutText(`expected ${JSON.stringify(only)}`, 200));

    return (value) => {
      if (types && !hasType(value, types)) return wrongType;
      if (isOption && !isOption(value)) return wrongOption;
      return isConstant && !isConstant(value) ? wrongConstant : undefined;
    };
  }

  #compileMembership(members: readonly unknown[]): (value: unknown) => boolean {
    const scalars = new Set(members.filter(isScalar));
    const others = new Set(
      members.filter((member) => !isScalar(member)).map((member) => this.#toKey(member)),
    );
    return (value) =>
      isScalar(value) ? scalars.has(value) : others.size > 0 && others.has(this.#toKey(value));
  }

  /** Equal values have the same key, whatever the order of their fields. */
  #toKey(value: unknown): string {
    const key = JSON.stringify(value, (_name, part) => (isObject(part) ? sortFields(part) : part));
    this.#spend(key.length);
    return key;
  }

  #matches(pattern: Pattern, text: string): boolean {
    this.#spend(1 + text.length * pattern.stepsPerChar);
    return pattern.test(text);
  }

  #compileText({ minLength = 0, maxLength = Infinity, pattern }: Keywords): Check {
    const expression = pattern === undefined ? undefined : this.#compilePattern?.(pattern);
    const hasBounds = minLength > 0 || maxLength < Infinity;

    return (value) => {
      if (typeof value !== 'string') return undefined;
      if (hasBounds) {
        this.#spend(value.length / countedCharsPerStep);
        const { length } = [...value];
        if (length < minLength) return problem(`expected at least ${minLength} characters`);
        if (length > maxLength) return problem(`expected at most ${maxLength} characters`);
      }
      if (expression === undefined || this.#matches(expression, value)) return undefined;
      return { ...problem(`expected the pattern ${pattern}`), pattern: pattern! };
    };
  }

  #compileList(keywords: Keywords): Check {
    const { minItems = 0, maxItems = Infinity, uniqueItems, prefixItems = [], items } = keywords;
    // Before the draft 2020-12, a list in `items` described a tuple.
    const isOlderTuple = Array.isArray(items);
    const first = (isOlderTuple ? items : prefixItems).map((item) => this.#compile(item));
    const rest = this.#compile(isOlderTuple ? keywords.additionalItems : items);
    const checkContains = this.#compileContains(keywords);

    return (value) => {
      if (!Array.isArray(value)) return undefined;
      if (value.length < minItems) return problem(`expected at least ${minItems} items`);
      if (value.length > maxItems) return problem(`expected at most ${maxItems} items`);

      this.#spend(value.length);
      if (uniqueItems && new Set(value.map((item) => this.#toKey(item))).size < value.length) {
        return problem('expected no item twice');
      }
      return checkContains?.(value) ?? findFirst(value, (item, at) => within(at, (first[at] ?? rest)(item)));
    };
  }

  #compileContains({ contains, minContains = 1, maxContains = Infinity }: Keywords) {
    if (contains === undefined) return undefined;
    const check = this.#compile(contains);

    return (items: readonly unknown[]) => {
      const count = items.filter((item) => check(item) === undefined).length;
      if (count < minContains) return problem(`expected at least ${minContains} items that fit \`contains\``);
      if (count > maxContains) return problem(`expected at most ${maxContains} items that fit \`contains\``);
      return undefined;
    };
  }

  #compileObject(keywords: Keywords): Check {
    const { required = [], minProperties = 0, maxProperties = Infinity } = keywords;
    const checkName = this.#compile(keywords.propertyNames);
    const checkField = this.#compileFields(keywords);

    return (value) => {
      if (!isObject(value)) return undefined;
      const keys = Object.keys(value);
      this.#spend(keys.length + required.length);
      if (keys.length < minProperties) return problem(`expected at least ${minProperties} fields`);
      if (keys.length > maxProperties) return problem(`expected at most ${maxProperties} fields`);

      const missing = required.find((key) => !Object.hasOwn(value, key));
      if (missing !== undefined) return within(missing, problem('it is missing'));
      return findFirst(keys, (key) => within(key, checkName(key) ?? checkField(key, value[key])));
    };
  }

  #compileFields({ properties = {}, patternProperties = {}, additionalProperties }: Keywords) {
    const named = new Map(Object.entries(properties).map(([key, part]) => [key, this.#compile(part)]));
    const patterned = Object.entries(patternProperties).map(([source, part]) => ({
      pattern: this.#compilePattern?.(source) ?? this.#refuse('`patternProperties` is not supported'),
      check: this.#compile(part),
    }));
    const rest = this.#compile(additionalProperties);

    return (key: string, value: unknown) => {
      const matching = patterned.filter(({ pattern }) => this.#matches(pattern, key));
      const own = named.get(key) ?? (matching.length === 0 ? rest : undefined);
      return own?.(value) ?? findFirst(matching, ({ check }) => check(value));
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
    const exclusive = oneOf && compileAll(oneOf);
    if (any) {
      checks.push((value) => (fitting(any, value) > 0 ? undefined : problem('it fits nothing in `anyOf`')));
    }
    if (exclusive) {
      checks.push((value) =>
        fitting(exclusive, value) === 1 ? undefined : problem('it must fit one of `oneOf`'),
      );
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

function isScalar(value: unknown): boolean {
  return typeof value !== 'object' || value === null;
}

function sortFields(object: object): object {
  return Object.fromEntries(Object.entries(object).sort(([a], [b]) => (a < b ? -1 : 1)));
}

function hasType(value: unknown, types: ReadonlySet<string>): boolean {
  if (value === null) return types.has('null');
  if (Array.isArray(value)) return types.has('array');
  return types.has(typeof value) || (types.has('integer') && Number.isInteger(value));
}

/** Allows for rounding, so that 0.3 is a multiple of 0.1. */
function isMultiple(value: number, step: number): boolean {
  const ratio = value / step;
  return Math.abs(ratio - Math.round(ratio)) <= 2 * Number.EPSILON * Math.abs(ratio);
}

function compileNumber({
  minimum,
  maximum,
  exclusiveMinimum,
  exclusiveMaximum,
  multipleOf,
}: Keywords): Check {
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
    if (multipleOf !== undefined && !isMultiple(value, multipleOf)) {
      return problem(`expected a multiple of ${multipleOf}`);
    }
    return undefined;
  };
}
