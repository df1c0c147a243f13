/** How grave a gap is. This file has no schema, so that a command can load it quickly. */

/** The gravest first. A result with one of the first three lacks data. */
export const severities = ['failed', 'unread', 'cut', 'masked', 'assumed'] as const;
export type Severity = (typeof severities)[number];

export const lacksData = ({ severity }: { readonly severity: Severity }) =>
  severities.indexOf(severity) <= severities.indexOf('cut');
