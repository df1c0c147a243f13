import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import * as z from 'zod';
import { readAgentMessage } from '../../protocol/decode.ts';
import { errorTable } from '../../protocol/errors.ts';
import { exampleOf, messageTopics } from '../../protocol/message-types/index.ts';
import { type EdgeType, edgeTypes, envelopeTypes } from '../../protocol/messages.ts';
import { fillPage } from './protocol-page.ts';
import { renderSchemas } from './schema-export.ts';

const folder = new URL('../../protocol/schema/', import.meta.url);

describe('the published schemas', () => {
  test('match the source; run "npm run schema" after a change', () => {
    const rendered = renderSchemas();
    expect(readdirSync(folder).sort()).toEqual([...rendered.keys()].sort());
    for (const [name, text] of rendered) expect(readFileSync(new URL(name, folder), 'utf8'), name).toBe(text);
  });

  test('accept each example, and define claims, attestations, questions and filters', () => {
    const { $defs } = JSON.parse(renderSchemas().get('edge.json')!);
    const fits = (type: EdgeType, changed = {}) =>
      z.fromJSONSchema($defs[type]).safeParse({ ...exampleOf(type), ...changed }).success;
    expect(edgeTypes.filter((type) => !fits(type))).toEqual([]);
    expect(fits('claim', { claim: { type: 'rumour', text: 'x' } })).toBe(false);
    expect(fits('attest', { attestation: { target: 'x' } })).toBe(false);
    expect(fits('query', { what: 'weather' })).toBe(false);
    expect(fits('subscribe', { filter: { topic: 'graph' } })).toBe(false);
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

describe('the protocol reference', () => {
  test('matches the source; run "npm run schema" after a change', () => {
    const page = readFileSync(new URL('../../docs/reference/protocol.md', import.meta.url), 'utf8');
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

  test('gives advice for each error as a full sentence', () => {
    for (const [code, { todo }] of Object.entries(errorTable)) expect(todo, code).toMatch(/^[A-Z].+[.!]$/);
  });
});
