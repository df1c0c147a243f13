import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { readAgentMessage } from './decode.ts';
import { errorTable } from './errors.ts';
import { exampleOf, messageTopics } from './message-types/index.ts';
import { edgeTypes, envelopeTypes } from './messages.ts';
import { fillPage } from './protocol-page.ts';
import { renderSchemas } from './schema-export.ts';

const folder = new URL('./schema/', import.meta.url);

describe('the published schemas', () => {
  test('are what the source says now; run "npm run schema" after a change', () => {
    const rendered = renderSchemas();
    expect(readdirSync(folder).sort()).toEqual([...rendered.keys()].sort());
    for (const [name, text] of rendered) expect(readFileSync(new URL(name, folder), 'utf8'), name).toBe(text);
  });

  test('name every message type of the protocol', () => {
    const { $defs } = JSON.parse(renderSchemas().get('envelopes.json')!) as { $defs: object };
    for (const type of [
      'broadcast',
      'capability_match',
      'proposal',
      'build_on',
      'cfp',
      'ballot',
      'channel_open',
    ]) {
      expect(Object.keys($defs)).toContain(type);
    }
  });
});

describe('the page for authors of agents', () => {
  test('says what the sources say; run "npm run schema" after a change', () => {
    const page = readFileSync(new URL('../docs/protocol.md', import.meta.url), 'utf8');
    expect(fillPage(page)).toBe(page);
  });

  test('shows each message type once', () => {
    expect(Object.values(messageTopics).flatMap(Object.keys).sort()).toEqual(
      [...envelopeTypes, ...edgeTypes].sort(),
    );
  });

  test.each([...envelopeTypes, ...edgeTypes])('has a %s that a node takes', (type) => {
    expect(readAgentMessage(JSON.stringify(exampleOf(type)))).toMatchObject({ ok: true });
  });

  test('tells what to do about an error in a whole sentence', () => {
    for (const [code, { todo }] of Object.entries(errorTable)) expect(todo, code).toMatch(/^[A-Z].+[.!]$/);
  });
});
