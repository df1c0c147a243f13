/**
 * The Common Log Format identifies a field only by its place, and owners rearrange it. So a field counts as established
 * only if nothing that the format leaves unexplained could be its value instead.
 */
import { STATUS_CODES } from 'node:http';
import { bitOf, type Field, fields, type Request } from './fields.ts';

export const ipAddress = String.raw`\d{1,3}(?:\.\d{1,3}){3}|[\da-f:]{0,34}::[\da-f:.]{0,39}|(?:[\da-f]{1,4}:){7}[\da-f]{1,4}`;
/** The standard HTTP status codes, and the extra codes of nginx and of common proxies. */
export const knownStatus = `${Object.keys(STATUS_CODES).join('|')}|000|009|419|444|46[0-4]|49[4-9]|52[0-7]`;

/** A name stays with its value. */
const token = /[^\s"]*"[^"\\]*(?:\\.[^"\\]*)*"|\S+/g;

function defineRival(field: Field, form: string, evidentForm?: RegExp) {
  return {
    bit: bitOf(field),
    position: fields.indexOf(field),
    form: new RegExp(`^(?:${form})$`),
    evidentForm,
  };
}

/** The tokens that could be each field. A value with the evident form has no rival. */
const rivals = [
  defineRival('client', ipAddress),
  // All but quoted and named values, seconds, and hosts with ports
  defineRival('username', String.raw`(?!\d+\.\d+$)[^"=:]+`),
  defineRival('status', knownStatus),
  defineRival('bytes', String.raw`\d+`),
  defineRival('referer', '"[a-z-]+://.*'),
  defineRival('agent', '".*', /^[\w.-]+\/v?\d/),
];

/** Makes each field unknown for which `unexplained` has another possible value. Its own value stays. */
export function doubtRivalled(request: Request, unexplained: string): void {
  if (unexplained === '') return;
  const tokens = unexplained.match(token) ?? [];

  for (const { bit, position, form, evidentForm } of rivals) {
    const own = request.values[position] || '-';
    if ((request.known & bit) === 0 || evidentForm?.test(own)) continue;
    if (tokens.some((token) => form.test(token) && token !== own && token !== `"${own}"`)) {
      request.known &= ~bit;
    }
  }
}
