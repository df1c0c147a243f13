/** Recognises times with an offset other than zero, in the forms that DuckDB reads. */

const offsetTime = String.raw`\d{4}[-/]\d\d?[-/]\d\d?[T ] *\d\d?:[\d:.]+[+-](?=[0:]*[1-9])[\d:]+`;
const anywhere = new RegExp(offsetTime);
const whole = new RegExp(`^ *${offsetTime} *$`);
const withoutType = new RegExp(`(?<!TIMESTAMPTZ |TIME ZONE )'${offsetTime}'(?!(?:::| AS )TIMESTAMPTZ)`, 'i');

export const hasOffsetTime = (text: string) => anywhere.test(text);

export const isOffsetTime = (text: string) => whole.test(text);

/** Whether the SQL has such a time that it does not declare as `TIMESTAMPTZ`. */
export const hasBareOffset = (sql: string) => withoutType.test(sql);
