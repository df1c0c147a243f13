/** Recognises times with an offset other than zero, in the forms that DuckDB reads. */

const offsetTime = String.raw`\d{4}[-/]\d\d?[-/]\d\d?[T ] *\d\d?:[\d:.]+[+-](?=[0:]*[1-9])[\d:]+`;
const anywhere = new RegExp(offsetTime);
const whole = new RegExp(`^ *${offsetTime} *$`);

export const hasOffsetTime = (text: string) => anywhere.test(text);

export const isOffsetTime = (text: string) => whole.test(text);
