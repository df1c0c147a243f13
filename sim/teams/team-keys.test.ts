import { expect, test } from 'vitest';
import { describeAgentFiles, listMembers } from './team-keys.ts';

test('the published settings of an agent file include its defaults, and no credentials', () => {
  const file = `can: Answers questions
model: { url: "http://127.0.0.1:1/v1", name: small, key: "env:KEY", headers: { X-Key: hunter2, X-Team: "env:TEAM" } }
tools:
  - { mcp: server --token hunter2, env: { TOKEN: hunter2 } }
  - { mcp: [server, hunter2] }
  - { mcp: "https://user:hunter2@tools.example/hunter2?key=hunter2" }`;
  const found = describeAgentFiles(
    listMembers({ agents: [{ file: 'a.yaml', count: 2 }] }, () => Buffer.from(file)),
  );
  expect(JSON.stringify(found)).not.toContain('hunter2');
  expect(found).toMatchObject({
    'a.yaml': {
      model: { name: 'small', key: 'env:KEY', headers: { 'X-Key': '***', 'X-Team': 'env:TEAM' } },
      tools: [
        { mcp: 'server ***', timeout: 60 },
        { mcp: 'server ***' },
        { mcp: 'https://tools.example/***' },
      ],
    },
  });
});
