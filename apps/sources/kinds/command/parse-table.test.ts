import { expect, test } from 'vitest';
import { maskRows } from '../../../masking/mask-rows.ts';
import { parseTable } from './parse-table.ts';
import { tableSettingsSchema } from './table-settings.ts';

function read(text: string, settings: object) {
  const { columns, rows } = parseTable(text, tableSettingsSchema.parse(settings));
  return [
    columns.map(({ name, type }) => `${name} ${type}`).join(),
    ...rows.map((row) => row.map(String).join('|')),
  ];
}

test.each([
  [
    'numbers that osquery quotes',
    '[{"pid":"7","v":"1.10","mode":"0644"},{"pid":"","v":"2","up":true}]',
    { format: 'json' },
    ['pid BIGINT,v VARCHAR,mode VARCHAR,up BOOLEAN', '7|1.10|0644|null', 'null|2|null|true'],
  ],
  [
    'JSON Lines with a long integer',
    '{"id":9007199254740993,"tags":["a"]}\n{"id":1}\n',
    { format: 'json' },
    ['id BIGINT,tags VARCHAR', '9007199254740993|["a"]', '1|null'],
  ],
  [
    'nested JSON',
    '{"data":{"items":[{"meta":{"name":"a"},"at":60,"other":1}]}}',
    { format: 'json', path: 'data.items', columns: { 'meta.name': 'text', at: 'time' } },
    ['meta.name VARCHAR,at TIMESTAMP', 'a|1970-01-01T00:01:00.000Z'],
  ],
  ['no output', '', { format: 'csv', columns: { n: 'integer' } }, ['n BIGINT']],
  [
    'CSV after a title',
    'A "title\r\nname;share\r\n"a;b";0.5\r\n',
    { format: 'csv', separator: ';', skipLines: 1 },
    ['name VARCHAR,share DOUBLE', 'a;b|0.5'],
  ],
  [
    'columns',
    'Use Mounted on\n 91%  /mnt/my  disk \n-\n',
    { format: 'columns', skipLines: 1, columns: { used: 'integer', mount: 'text' } },
    ['used BIGINT,mount VARCHAR', '91|/mnt/my  disk', 'null|null'],
  ],
  [
    'columns with a separator',
    'root:x:0:a:b\nlone\n',
    { format: 'columns', separator: ':', columns: { name: 'text', _: 'text', uid: 'integer', rest: 'text' } },
    ['name VARCHAR,uid BIGINT,rest VARCHAR', 'root|0|a:b', 'lone|null|null'],
  ],
  [
    'Prometheus text',
    '# TYPE a gauge\na{p="x\\"} 1",q="\\\\n",} 1.5e+09 1395066363000\nb +Inf\nc{} NaN\n',
    { format: 'prometheus' },
    [
      'metric VARCHAR,labels VARCHAR,value DOUBLE',
      'a|{"p":"x\\"} 1","q":"\\\\n"}|1.5e+09',
      'b|{}|Inf',
      'c|{}|null',
    ],
  ],
  [
    'quoted names of Prometheus',
    '{"queue.depth", zone="b"} 1\nup{"host.name"="a"} 0\n',
    { format: 'prometheus' },
    ['metric VARCHAR,labels VARCHAR,value DOUBLE', 'queue.depth|{"zone":"b"}|1', 'up|{"host.name":"a"}|0'],
  ],
])('it reads %s', (_, text, settings, expected) => {
  expect(read(text, settings)).toEqual(expected);
});

test.each([
  ['{"password":"hunter2"', { format: 'json' }],
  ['["hunter2"]', { format: 'json' }],
  ['{"a":"hunter2"}', { format: 'json', path: 'items' }],
  ['a,b\nhunter2"x,1\n', { format: 'csv' }],
  ['a,A\nhunter2,1\n', { format: 'csv' }],
  ['a\nhunter2\n', { format: 'csv', columns: { b: 'text' } }],
  ['<html>hunter2</html>', { format: 'prometheus' }],
  ['{zone="hunter2"} 1', { format: 'prometheus' }],
  ['up{"hunter2"} 1', { format: 'prometheus' }],
])('%j is refused as %j, and not quoted', (text, settings) => {
  expect(() => read(text, settings)).toThrow(/^(?!.*hunter2).*its (?:output|JSON)/);
});

test.each([
  ['version', false],
  ['setting', true],
])('beside the name passwd, the column %s is masked: %s', async (column, isMasked) => {
  const { rows } = await maskRows({ table: 'packages', columns: ['name', column] }, [
    ['passwd', '1:4.13+dfsg1-1'],
  ]);
  expect(rows[0]![1] !== '1:4.13+dfsg1-1').toBe(isMasked);
});
