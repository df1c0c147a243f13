import { expect, test } from 'vitest';
import { inferKind } from './choose-access.ts';

const profileOf = (part: Record<string, unknown>) => ({ node: {}, service: {}, parts: { part } });
const logs = profileOf({ folder: '/var/log' });
const worker = profileOf({ run: ['queue', 'serve'] });

test.for([
  ['bare hosts need a kind', {}, undefined, logs, undefined],
  ['--trusted', { serveOnly: false, profile: 'p' }, undefined, logs, { serveOnly: false }],
  ['--serve-only converts members', { serveOnly: true }, { keepsMembers: true }, logs, { serveOnly: true }],
  ['agents need trusted hosts', { agents: 'a', profile: 'p' }, undefined, logs, { serveOnly: false }],
  ['deployments need them too', { allowDeploy: true, profile: 'p' }, undefined, logs, { serveOnly: false }],
  ['a profile alone only serves', { profile: 'p' }, undefined, logs, { serveOnly: true, keepsMembers: true }],
  ['a profile with a worker needs a kind', { profile: 'p' }, undefined, worker, undefined],
  ['an added agent needs a kind', { profile: 'p', add: ['a.py'] }, undefined, logs, undefined],
  ['a stored cluster stays trusted', { profile: 'p' }, {}, logs, {}],
  ['a stored cluster stays serve-only', {}, { serveOnly: true }, logs, { serveOnly: true }],
] as const)('%s', ([, wish, before, profile, expected]) => {
  expect(inferKind({ add: [], ...wish }, before, profile)).toEqual(expected);
});
