import { expect, test } from 'vitest';
import { DefinedAgents } from './defined-agents.ts';

test.for([
  ['the same value of the same agent', 0, 'ada', 1, 0],
  ['another value of the same agent', 0, 'ada', 2, 1],
  ['the same value of another agent', 0, 'bob', 1, 1],
  ['a value on another node', 1, 'bob', 2, 0],
] as const)('`measure` warns only if it loses a value: %s', ([, node, name, value, noteCount]) => {
  const agents = new DefinedAgents();
  agents.note(0, { kind: 'measured', metric: 'score', name: 'ada', value: 1 });
  agents.note(node, { kind: 'measured', metric: 'score', name, value });
  expect(agents.listNotes([])).toHaveLength(noteCount);
});
