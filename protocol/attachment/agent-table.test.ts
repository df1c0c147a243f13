import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Did } from '../brand.ts';
import type { Attachment } from '../records.ts';
import { AgentTable } from './agent-table.ts';

describe('the table of attachments by agent', () => {
  it('behaves like a Map', async () => {
    const step = fc.record({ agent: fc.nat(400), seq: fc.nat(9), isGone: fc.boolean() });
    await fc.assert(
      fc.property(fc.nat(300), fc.array(step, { maxLength: 200 }), (first, history) => {
        const table = new AgentTable();
        const map = new Map<string, Attachment>();
        const put = (agent: number, seq: number) => {
          const attachment = { agent: `did:key:${agent}`, seq } as unknown as Attachment;
          table.set(attachment);
          map.set(attachment.agent, attachment);
        };
        for (let agent = 0; agent < first; agent++) put(agent, 0);
        for (const { agent, seq, isGone } of history) {
          if (!isGone) put(agent, seq);
          else {
            map.delete(`did:key:${agent}`);
            table.delete(`did:key:${agent}` as Did);
          }
          expect(table.get(`did:key:${agent}` as Did)).toBe(map.get(`did:key:${agent}`));
          expect(table.size).toBe(map.size);
        }
        expect(new Set(table.list())).toEqual(new Set(map.values()));
      }),
      { seed: 3, numRuns: 100 },
    );
  });
});
