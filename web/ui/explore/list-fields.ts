/** The values of a record that a reader may want to follow. */
import { listClues } from '../../../apps/sources/follow/list-clues.ts';

export interface Field {
  /** Empty for a value that stands in running text. */
  readonly name: string;
  readonly value: string;
  /** The text by which equal lines are found. With its name, `status=500` does not match `bytes=500`. */
  readonly filter: string;
}

const fieldsMax = 40;
const scalar = String.raw`"(?<quoted>(?:[^"\\]|\\.){1,200})"|(?<plain>[^\s,;&"{}[\]]{1,200})`;
const pairForm = new RegExp(
  String.raw`(?:"(?<key>[\w.@-]{1,40})": ?|(?<![\w.-])(?<word>[\w.-]{1,40})=)(?:${scalar})`,
  'g',
);
const requestForm = /"([A-Z]{3,7}) ([^\s?"]{1,200})\S* HTTP\/[\d.]+" (\d{3}) /;

/** Reads JSON, `key=value`, the request of an access log, and identifiers. */
export function listFields(text: string): Field[] {
  const named = [...text.matchAll(pairForm)].map(
    ({ 0: filter, groups = {} }): Field => ({
      name: groups.key ?? groups.word!,
      value: groups.quoted ?? groups.plain!,
      filter,
    }),
  );

  const [request, method = '', path = '', status = ''] = requestForm.exec(text) ?? [];
  if (request !== undefined) {
    named.unshift(
      { name: 'method', value: method, filter: `"${method} ` },
      { name: 'path', value: path, filter: ` ${path}` },
      { name: 'status', value: status, filter: `" ${status} ` },
    );
  }

  const others = [...new Set(listClues(text, 'record').map((clue) => clue.text))]
    .filter((value) => named.every((field) => field.value !== value))
    .map((value) => ({ name: '', value, filter: value }));
  return [...named, ...others].slice(0, fieldsMax);
}
