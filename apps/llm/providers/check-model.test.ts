import { expect, onTestFinished, test } from 'vitest';
import { startModelServer } from '../../../test/harness/model-server.ts';
import { checkModel } from './check-model.ts';

async function check(name: string, toolFields: readonly string[]) {
  const server = await startModelServer({
    scripts: {
      able({ text, results }) {
        if (results.length > 0) return { text: results.join() };
        if (!text.includes('gate')) return { text: '{"sky_colour":"blue"}' };
        return { text: '', tool: { name: 'get_gate_code', arguments: '{"gate":"red"}' } };
      },
    },
  });
  onTestFinished(server.stop);
  const findings = checkModel({ url: server.url, name, window: 8_192, silence: 30 }, undefined, toolFields);
  return (await Array.fromAsync(findings)).map(({ status }) => status);
}

// The order is connection, context, structured output, tool calls. This server states no context size.
test.each([
  ['able', ['tools'], ['ok', 'warning', 'ok', 'ok']],
  ['useless', [], ['ok', 'warning', 'warning', 'warning']],
  ['useless', ['tools'], ['ok', 'warning', 'warning', 'failed']],
  ['unknown', [], ['failed']],
])('the model "%s" in a file with the fields %j is reported as %j', async (name, fields, statuses) => {
  expect(await check(name, fields)).toEqual(statuses);
});
