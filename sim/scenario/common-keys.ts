/** The keys that a scenario of any model may have. */
import { type Field, integer, number, optional, required, type Shape, text } from './shape.ts';

const scalarShape: Shape = { type: 'either', of: [number(), text, { type: 'boolean' }] };

export const commonKeys: Readonly<Record<string, Field>> = {
  name: {
    ...required({ type: 'text', pattern: /^[a-z0-9][a-z0-9-]{0,63}$/, example: 'gossip-propagation' }),
    note: 'the name of the results folder',
  },
  question: {
    ...required(text),
    note: 'the question, shown at the top of the report',
  },
  extends: {
    ...optional(text),
    note: 'a scenario whose keys this one inherits',
  },
  source: {
    ...optional(text),
    note: 'where a replicated result comes from',
  },
  model: {
    ...required(text),
    note: 'the kind of simulation, not an LLM; `peers` simulates your own agents',
  },
  parameters: {
    ...optional({ type: 'table', of: scalarShape }),
    note: 'variables with their defaults, such as `{ tells: 2 }`, used elsewhere as `$tells`',
  },
  sweep: {
    ...optional({ type: 'table', of: { type: 'either', of: [{ type: 'list', of: scalarShape }, text] } }),
    note: 'the values of parameters to try, in every combination, such as `{ tells: [1, 2, 3] }`',
  },
  labels: {
    ...optional({ type: 'table', of: text }),
    note: 'the axis titles of parameters',
  },
  seeds: {
    ...optional({ type: 'either', of: [text, integer(0)] }),
    note: 'each combination runs once for each seed; the default is `1..5`',
  },
  metrics: {
    ...optional({
      type: 'either',
      of: [
        { type: 'list', of: text },
        {
          type: 'table',
          of: {
            type: 'either',
            of: [
              text,
              {
                type: 'map',
                keys: {
                  type: required({ type: 'text', oneOf: ['binary', 'share', 'number'] }),
                  label: optional(text),
                },
              },
            ],
          },
        },
      ],
    }),
    note: 'the metrics of the report, as a list or with axis titles; its summary describes the first',
  },
  plots: {
    ...optional({
      type: 'list',
      of: {
        type: 'map',
        keys: {
          x: optional(text),
          y: required(text),
          theory: optional(text),
          scale: optional({ type: 'text', oneOf: ['linear', 'log-log'] }),
        },
      },
    }),
    note: 'extra plots, such as `[{ x: peers, y: consensusMs, scale: log-log }]`',
  },
  thresholds: {
    ...optional({
      type: 'list',
      of: {
        type: 'map',
        keys: {
          metric: required(text),
          statistic: optional({ type: 'text', oneOf: ['mean', 'min', 'max', 'median'] }),
          atLeast: optional(number()),
          atMost: optional(number()),
          where: optional({ type: 'table', of: scalarShape }),
        },
      },
    }),
    note: 'bounds on metrics, such as `[{ metric: reached, atLeast: 25 }]`; a violation prints `FAILED` and exits with 99',
  },
};
