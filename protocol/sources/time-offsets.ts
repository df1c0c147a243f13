/** Recognises times with an offset other than zero or with a zone's name, in the forms that DuckDB reads. */

const time = String.raw`\d{4}[-/]\d\d?[-/]\d\d?[T ] *\d\d?:[\d:.]+`;
/** DuckDB takes any word after a time for a zone. */
const zone = String.raw`(?!(?:UTC|GMT)(?![\w+-]))[A-Za-z+-][\w/:+-]*`;
const offsetTime = String.raw`${time}(?:[+-](?=[0:]*[1-9])[\d:]+| +(${zone}))`;
const anywhere = new RegExp(offsetTime);
const whole = new RegExp(`^ *${offsetTime} *$`);

export const hasOffsetTime = (text: string) => anywhere.test(text);

export const isOffsetTime = (text: string) => whole.test(text);

/** What follows the time after a space, such as `Europe/Berlin` or `PST`. */
export const readZoneName = (text: string) => whole.exec(text)?.[1];
