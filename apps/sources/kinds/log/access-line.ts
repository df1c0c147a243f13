/** Reads a line in the Common Log Format, which nginx, Apache and most other web servers write. A prefix may precede it. */

const request = /\] "(?:([A-Z]+) ([^ "?]+)\??([^ "]*))?[^"\\]*(?:\\.[^"\\]*)*" (\d{3}) (\d{0,18})/y;

/** The client, user name, method, path, query, status and bytes. A field that the line lacks is empty. */
export function readAccessLine(line: string): string[] | undefined {
  const timeEnd = line.indexOf('] "');
  if (timeEnd < 0) return undefined;
  request.lastIndex = timeEnd;
  const match = request.exec(line);
  if (match === null) return undefined;

  const userEnd = line.lastIndexOf(' [', timeEnd);
  const userStart = line.lastIndexOf(' ', userEnd - 1);
  const clientEnd = line.lastIndexOf(' ', userStart - 1);
  // Django's server writes neither a client nor a user.
  const client = clientEnd > 0 ? line.slice(line.lastIndexOf(' ', clientEnd - 1) + 1, clientEnd) : '';
  const user = clientEnd > 0 ? line.slice(userStart + 1, userEnd) : '-';
  return [
    client,
    user === '-' ? '' : user,
    match[1] ?? '',
    match[2] ?? '',
    match[3] ?? '',
    match[4]!,
    match[5]!,
  ];
}
