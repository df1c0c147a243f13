import { describe } from 'vitest';
import { testContract } from './contract.ts';

describe.each(['add', 'serve', 'run', 'dev'] as const)('%s', (name) => testContract(name));
describe('deploy', () => testContract('deploy', ['command']));
