/** Draws statements over the tables of `traps.sql`. Each has one right result, in one order. */
import type { RandomStream } from '../../../../sim/clock/random.ts';

const jobNumbers = [
  'ms',
  'id',
  'fee',
  'j.ms % 4',
  'coalesce(ms, -1)',
  'big - id',
  'length(note)',
  'hour(seen)',
  'id / 4',
];
const jobKeys = ['j.kind', 'note', 'ms % 3', 'ms IS NULL', 'seen::DATE', "upper(j.kind) || '!'"];
const joins = [
  'JOIN kinds k USING (kind)',
  'LEFT JOIN kinds k ON j.kind = k.kind AND weight > 0',
  'RIGHT JOIN kinds k ON ms % 3 = weight',
  'FULL JOIN kinds k ON upper(j.kind) = upper(k.kind)',
  'JOIN (SELECT team, sum(weight) weight FROM kinds GROUP BY 1) k ON ms < weight',
];

export function drawStatement(draw: RandomStream): string {
  const isJoined = draw.below(3) === 0;
  const number = () =>
    draw.pick([...jobNumbers, ...(isJoined ? ['weight', 'coalesce(weight, 9)', 'ms * weight'] : [])]);
  const key = () => draw.pick([...jobKeys, ...(isJoined ? ['team', 'weight IS NULL'] : [])]);
  const some = (min: number, make: () => string) => [
    ...new Set(Array.from({ length: min + draw.below(3) }, make)),
  ];
  const compare = () => `${number()} ${draw.pick(['<', '>=', '<>'])} ${draw.below(15)}`;

  const filter = () =>
    draw.pick([
      compare(),
      `(${compare()} OR ${number()} IS NULL)`,
      `${number()} NOT IN (SELECT weight FROM kinds WHERE team <> 'team1')`,
      `${draw.pick(['', 'NOT '])}EXISTS (SELECT * FROM kinds o WHERE o.kind = j.kind AND o.weight <> j.ms)`,
      "note NOT LIKE '1%'",
    ]);
  const aggregate = () =>
    draw.pick([
      'count(*)',
      `${draw.pick(['sum', 'avg', 'min', 'max', 'count', 'median'])}(${number()})`,
      `${draw.pick(['sum', 'avg', 'count'])}(DISTINCT ${number()})`,
      `${draw.pick(['sum', 'count', 'median'])}(${number()}) FILTER (${compare()})`,
      `${draw.pick(['quantile_disc', 'quantile_cont'])}(${number()}, 0.${draw.below(100)})`,
      `${draw.pick(['count_if', 'bool_or', 'bool_and'])}(${compare()})`,
    ]);

  const from = `FROM jobs j ${isJoined ? draw.pick(joins) : ''} WHERE ${some(0, filter).join(' AND ') || 'true'}`;
  const keys = some(0, key);
  const grouping =
    keys.length === 0 ? '' : `GROUP BY ${draw.pick(['ALL', `${keys}`, `${keys}`, `ROLLUP (${keys})`])}`;
  const grouped = `SELECT ${[...keys, ...some(1, aggregate)]} ${from} ${grouping}`;
  return draw.pick([
    `${grouped} ORDER BY ALL`,
    `${grouped} HAVING count(*) > ${draw.below(4)} ORDER BY ALL LIMIT 7`,
    `WITH groups AS (${grouped}) FROM groups UNION ALL FROM groups ORDER BY ALL`,
    `SELECT ${draw.pick(['', 'DISTINCT '])}${number()} a, ${key()} b ${from} ORDER BY a DESC, 2 NULLS FIRST LIMIT 6 OFFSET ${draw.below(4)}`,
    `SELECT id, count(${number()}) OVER (PARTITION BY ${key()} ORDER BY id) ${from} ORDER BY ALL`,
  ]);
}
