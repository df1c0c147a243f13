/** Reads a condition as comparisons of one column with constants, if every database must agree on their meaning. */
import type { DuckDBConnection } from '@duckdb/node-api';
import { type Column, hasMask } from '../../../../protocol/sources/index.ts';
import { maskCredentials } from '../../../masking/credentials.ts';
import type { Comparison } from '../../kinds/row-selection.ts';
import { printExpression, readRow } from './parser.ts';
import { resolveOffsets } from './resolve-offsets.ts';
import { listAll, type Syntax, textOf } from './tree.ts';

type Operator = Comparison['operator'];
type Form = readonly [subject: Syntax, operator: Operator, constants: readonly Syntax[]];

/** For each kind of comparison: its operator, and the operator to use if its sides are exchanged. */
const operators = new Map<string | undefined, readonly [Operator, Operator]>([
  ['COMPARE_EQUAL', ['IN', 'IN']],
  ['COMPARE_NOTEQUAL', ['NOT IN', 'NOT IN']],
  ['COMPARE_LESSTHAN', ['<', '>']],
  ['COMPARE_GREATERTHAN', ['>', '<']],
  ['COMPARE_LESSTHANOREQUALTO', ['<=', '>=']],
  ['COMPARE_GREATERTHANOREQUALTO', ['>=', '<=']],
  ['COMPARE_IN', ['IN', 'IN']],
  ['OPERATOR_IS_NULL', ['IS NULL', 'IS NULL']],
  ['OPERATOR_IS_NOT_NULL', ['IS NOT NULL', 'IS NOT NULL']],
]);

/** Types that are compared with each other exactly, and the form of the values that may be sent. */
const families = [
  { types: /^(?:\w*INT|INTEGER|DECIMAL\(.*\))$/, form: /^-?[\d.]+$/ },
  { types: /^(?:DATE|TIMESTAMP(?: WITH TIME ZONE)?)$/, form: /^\d{4}-[\d :.+-]+$/ },
  { types: /^BOOLEAN$/, form: /^(?:true|false)$/ },
  { types: /^VARCHAR$/, form: /^[^\0]*$/ },
];
/** Constants are computed before the database is locked, so they get only arithmetic. */
const arithmetic = /^(?:[-+*]|trunc|date_trunc|to_(?:years|months|weeks|days|hours|minutes|seconds))$/;

/** The condition equals all of the comparisons together. Returns `undefined` if it is anything else. */
export async function readComparisons(
  db: DuckDBConnection,
  condition: Syntax,
  findColumn: (node: Syntax) => Column | undefined,
): Promise<Comparison[] | undefined> {
  const comparisons: Comparison[] = [];
  for (const [subject, operator, constants] of listForms(condition)) {
    const column = findColumn(subject);
    // The order of texts depends on a collation, and would reveal a masked text letter by letter.
    if (column === undefined || (column.type === 'VARCHAR' && /[<>]/.test(operator))) return undefined;

    const values: string[] = [];
    for (const constant of constants) {
      // The query itself reports a constant that is wrong.
      const value = await readConstant(db, constant, column).catch(() => undefined);
      if (value === undefined) return undefined;
      values.push(value);
    }
    comparisons.push({ column: column.name, operator, values });
  }
  return comparisons.length === 0 ? undefined : comparisons;
}

function listForms(node: Syntax): Form[] {
  if (node.type === 'COMPARE_BETWEEN') {
    return [
      [node.input!, '>=', [node.lower!]],
      [node.input!, '<=', [node.upper!]],
    ];
  }

  if (node.type === 'OPERATOR_NOT') {
    const [form] = listForms(node.children![0]!);
    return form?.[1] === 'IN' ? [[form[0], 'NOT IN', form[2]]] : [];
  }

  const [operator, exchanged] = operators.get(node.type) ?? [];
  if (operator === undefined) return [];
  const [first, ...others] = node.children ?? [node.left!, node.right!];
  return [
    node.class === 'COMPARISON' && isConstant(first!)
      ? [others[0]!, exchanged!, [first!]]
      : [first!, operator, others],
  ];
}

function isConstant(root: Syntax): boolean {
  return listAll(root).every((node) => {
    const isArithmetic = node.class === 'FUNCTION' && !node.schema && arithmetic.test(node.function_name!);
    return [undefined, 'CONSTANT', 'CAST'].includes(node.class) || isArithmetic;
  });
}

/** The constant in the column's type, if that changes nothing. */
async function readConstant(
  db: DuckDBConnection,
  node: Syntax,
  { type }: Column,
): Promise<string | undefined> {
  const family = families.find(({ types }) => types.test(type));
  if (family === undefined || !isConstant(node)) return undefined;

  const sql = await printExpression(db, node);
  const cast = `CAST(${sql} AS ${type})`;
  const resolved = await resolveOffsets(db, `SELECT ${cast}::VARCHAR, ${cast} = ${sql}`);
  if (resolved.notices.length > 0) return undefined;

  const [value, isExact, ownType] = await readRow(db, `${resolved.sql}, typeof(${sql})`);
  const text = String(value);
  // A text takes the type of what it is compared with, which in a list may be another constant.
  const isLiteral = textOf(node) !== undefined && (type === 'TIMESTAMP' || textOf(node) === text);
  const isOfFamily = () => isLiteral || family.types.test(String(ownType));
  if (!isExact || !isOfFamily() || !family.form.test(text)) return undefined;
  // The server has the values before masking, so it could confirm a guessed credential.
  return hasMask(await maskCredentials(text)) ? undefined : text;
}
