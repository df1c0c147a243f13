import { expect, test } from 'vitest';
import type { SharedModel } from '../../protocol/models/shared-models.ts';
import { partial } from '../../test/harness/partial.ts';
import { nameServer } from './name-server.ts';

const modelAt = (machine: string, name: string, port: string) =>
  partial<SharedModel>({ machine, server: { name, port }, credential: { agent: `${machine} ${port}` } });

test('servers of one machine are told apart by their names, and those of one name by their ports', () => {
  const models = [
    modelAt('laptop', 'ollama', '11434'),
    modelAt('laptop', 'ollama', '11434'),
    modelAt('rack', 'small', '8000'),
    modelAt('rack', 'large', '8001'),
    modelAt('rack', 'large', '8002'),
  ];

  expect(models.map((model) => nameServer(model, models))).toEqual([
    'laptop',
    'laptop',
    'small on rack',
    'large:8001 on rack',
    'large:8002 on rack',
  ]);
});
