/** Recognises a credential by the table, column and row of its cell. The patterns alone would let a weak password pass. */

import {
  isFraction,
  isHarmlessField,
  isMasked,
  isUnmasked,
  type MaskInit,
  normalizeField,
  placeholder,
} from './fields.ts';
import { isUuid, measureOpacity, opacities } from './opacity.ts';

export interface TableNames extends MaskInit {
  /** The name of a database's table, or of a file without its folder and extension. */
  readonly table: string;
  readonly columns: readonly string[];
}

export interface SecretCell {
  readonly position: number;
  /** The name with which the owner can allow it: the column's, or the setting's in a row of settings. */
  readonly field: string;
}

type ValueTest = (value: string) => boolean;

const storedForm = /_?(?:hash(?:ed)?|digest|salt|encrypted|enc|plain(?:text)?|\d)$/;
/**
 * The end of a field's name that suggests a secret, such as `password`, `api_key`, `cvv` or
 * `recovery_codes`.
 */
const secretField =
  /(?:pass_?(?:word|wd|phrase|code)|secret|(?:api|access|private|secret|session|signing|encryption)_?key|(?:^|_)(?:pwd|cvv|cvc)|(?:reset|recovery|backup|verification|otp)_(?:codes?|seed)|^(?:credit_)?card_number)$/;
/** These names also have harmless meanings, so the value decides. */
const doubtfulField = /token$|(?:^|_)(?:pass|pw|cookie|authorization|credentials?|activation_key)$/;
const secretTable = /token|session|otp|mfa|2fa|secret|credential|(?:api|access)_?key/;
/** Columns that hold the secret of such a table. */
const genericColumn = /^(?:key|sid|session_(?:id|data)|seed|code|value|hash|digest)$/;
const nameColumn = /(?:^|_)(?:name|key|setting|option|param(?:eter)?|property|variable|field|path|k)$/;
const valueColumn = /(?:^|_)(?:value|val|v|data)$/;
const sessionCharsMin = 20;
const nameCharsMax = 80;

const isFilled: ValueTest = (value) => value.length > 1 && !placeholder.test(value);
const isOpaque: ValueTest = (value) =>
  isFilled(value) &&
  !isFraction(value) &&
  // The value is one word of 16 or more characters, or of 6 or more with a digit or a symbol.
  /^(?:(?:Bearer|Basic) )?(?:\S{16,}|(?=\S*[\d!#$%&*])\S{6,})$/.test(value);
const isLongKey: ValueTest = (value) => /^\S{16,}$/.test(value) && !/^[a-z_.]+$/.test(value);

function judgeField(field: string): ValueTest | undefined {
  if (field.length > nameCharsMax || isHarmlessField(field)) return undefined;
  const name = normalizeField(field.replace(/ \(.*\)$/, '')).replace(storedForm, '');
  if (secretField.test(name)) return isFilled;
  return doubtfulField.test(name) || /^[A-Z\d_]+_KEY$/.test(field) ? isOpaque : undefined;
}

function judgeColumn(column: string, table: string, hasLogins: boolean): ValueTest | undefined {
  const name = normalizeField(column);
  if (secretTable.test(table) && genericColumn.test(name)) return isLongKey;
  // A UUID or a number is a key that other tables refer to.
  if (name === 'id' && /(?:session|token)s?$/.test(table)) {
    return (value) =>
      value.length >= sessionCharsMin && !isUuid(value) && measureOpacity(value) >= opacities.random;
  }
  if (hasLogins && /^(?:iban|account_number|pin|salt)$/.test(name)) return isFilled;
  // Django's log of changes names a token by its key.
  if (name === 'object_repr') return (value) => /^[\da-f]{40}$/.test(value);
  // In a warehouse, a column such as `ORDER_KEY` is a join key.
  return judgeField(column.replace(/_KEY$/, '_key'));
}

/** In a table of settings, the positions of the values, and of the columns that may name them. */
export function findSettingColumns(columns: readonly string[], isAllowed = (_: string) => false) {
  const find = (pattern: RegExp) =>
    columns.flatMap((column, at) => (pattern.test(normalizeField(column)) ? at : []));
  const named = find(valueColumn);
  // The version of the package `passwd` is no password.
  const isPair = named.length === 0 && columns.length === 2 && normalizeField(columns[1]!) !== 'version';
  const values = (isPair ? [1] : named).filter((at) => !isAllowed(columns[at]!));
  const labels = values.length === 0 ? [] : [...new Set([...find(nameColumn), values[0]! - 1])];
  return { isPair, values, labels };
}

/** Returns a function that lists the secret cells of a row. */
export function createCellJudge(names: TableNames): (row: readonly unknown[]) => SecretCell[] {
  const { table, columns } = names;
  const isAllowed = (field: string) => isUnmasked(field, names) || isUnmasked(`${table}.${field}`, names);
  const hasLogins = columns.some((column) => /passw/i.test(column));
  const secrets = columns.flatMap((field, position) => {
    if (isMasked(field, names) || isMasked(`${table}.${field}`, names)) {
      return { position, field, test: (value: string) => value !== '' };
    }
    const test = judgeColumn(field, normalizeField(table), hasLogins);
    return test === undefined || isAllowed(field) ? [] : { position, field, test };
  });

  const { isPair, values, labels } = findSettingColumns(columns, isAllowed);

  return (row) => {
    const read = (position: number) => String(row[position] ?? '').trim();
    const found: SecretCell[] = secrets.filter(({ position, test }) => test(read(position)));

    for (const field of labels.map(read)) {
      const test = /pass|pw|secret|key|token|code|seed|cred/i.test(field) ? judgeField(field) : undefined;
      if (test === undefined || isAllowed(field)) continue;
      // Without a column of values, a phrase such as "Forgot password" is more often a topic than a setting.
      if (isPair && field.includes(' ')) continue;
      for (const position of values) {
        if ((isPair ? isOpaque : test)(read(position))) found.push({ position, field });
      }
    }
    return found;
  };
}
