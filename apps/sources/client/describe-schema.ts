/** A catalogue as the schema of one database. Small LLMs know this form from their training. */
import { oneLine } from '../../../protocol/models/fence.ts';
import { type Catalogue, quoteName } from '../../../protocol/sources/index.ts';
import { listNames } from './describe-coverage.ts';

const samplesMax = 4;
const requests = `-- One row for each HTTP request to a web server. client is an IP address, and duration is in seconds.
CREATE TABLE requests (machine VARCHAR, time TIMESTAMP, client VARCHAR, username VARCHAR, method VARCHAR, path VARCHAR, status INTEGER, bytes BIGINT, duration DOUBLE, agent VARCHAR);`;
const lines = `-- One row for each line of a log. Search it with text LIKE '%word%'.
CREATE TABLE lines (machine VARCHAR, file VARCHAR, time TIMESTAMP, text VARCHAR);`;

const show = (name: string) => (/^[a-z_]\w*$/i.test(name) ? name : quoteName(oneLine(name, 200)));

export function describeSchema({ entries }: Catalogue, charsMax: number): string {
  const logs = entries.flatMap((entry) => entry.logs);
  const samples = new Map(logs.filter((log) => !log.isAccessLog).map(({ name, sample }) => [name, sample]));
  const tables = Map.groupBy(
    entries.flatMap((entry) => entry.tables),
    ({ name }) => name.toLowerCase(),
  );
  const text = [
    `-- Machines: ${listNames(entries.flatMap(({ sources }) => sources.map(({ machine }) => machine)))}`,
    ...(logs.some(({ isAccessLog }) => isAccessLog) ? [requests] : []),
    ...(logs.length > 0 ? [lines] : []),
    ...[...samples]
      .slice(0, samplesMax)
      .map(([name, sample]) => oneLine(`-- A line of ${name}: ${sample}`, 200)),
    ...[...tables].map(([name, copies]) => {
      const columns = new Map(
        copies.flatMap((table) => table.columns.map((column) => [column.name.toLowerCase(), column])),
      );
      const definitions = [...columns.values()].map(
        (column) => `${show(column.name)} ${oneLine(column.type, 40)}`,
      );
      return `CREATE TABLE ${show(name)} (${definitions.join(', ')});`;
    }),
  ].join('\n');
  return text.length <= charsMax
    ? text
    : `${text.slice(0, text.lastIndexOf('\n', charsMax) + 1)}-- Further tables are not shown.`;
}
