/** The day on which a document was last saved, according to its metadata. */

/** Programs copy these times from their built-in template into every file that they write. */
const templateTimes = [
  '2000-01-01T00:00', // ReportLab and other programs with reproducible output
  '2006-08-16T00:00', // PowerPoint
  '2006-09-16T00:00', // Excel
  '2013-01-27T09:14', // python-pptx
  '2013-01-27T09:15',
  '2013-12-23T23:15', // python-docx
  '2015-06-05T18:17', // Excel
  '2015-06-05T18:19',
];

/** Uses the first of `times` that is set. Each time is written as in ISO 8601 or as in a PDF. */
export function readMetadataDate(...times: readonly (string | undefined)[]): Date | undefined {
  const [, year, month, day, hour, minute] =
    times
      // Matches a PDF date such as `D:202401310930`, or an ISO date such as `2024-01-31T09:30`.
      .map((time) => /^(?:D:)?(\d{4})-?(\d\d)-?(\d\d)(?:T?(\d\d):?(\d\d))?/.exec(time ?? ''))
      .find(Boolean) ?? [];
  const date = `${year}-${month}-${day}`;
  return year === undefined || templateTimes.includes(`${date}T${hour}:${minute}`)
    ? undefined
    : new Date(date);
}
