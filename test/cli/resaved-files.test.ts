/** Files read the same however they were saved or pasted, and files of other tools are imported. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import iconv from 'iconv-lite';
import { afterAll, describe, expect, test, vi } from 'vitest';
import { readSettingsFile } from '../../apps/host/settings-file.ts';
import { importAgents } from '../../apps/llm/agent-file/import-agents.ts';
import { readAgentFile } from '../../apps/llm/agent-file/read-agent-file.ts';
import { checkFlow } from '../../apps/workflows/index.ts';
import { readAgentSources } from '../../cli/agent/agent-sources.ts';
import { readTaskLines } from '../../cli/jobs/add-tasks.ts';
import { readFlowFile } from '../../cli/workflows/read-flow-file.ts';
import { parseDurationMs } from '../../protocol/formatting/duration.ts';
import { readJsonObject } from '../../protocol/json.ts';
import { resolveSettings } from '../../server/settings.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-resaved-'));
afterAll(() => rmSync(folder, { recursive: true }));

function save(content: string | Buffer, name = 'file.yaml'): string {
  writeFileSync(join(folder, name), content);
  return join(folder, name);
}

const model = 'model:\n  url: http://127.0.0.1:1/v1\n  name: q\n';
const readSettings = (path: string) =>
  [...readSettingsFile(path, ['name', 'mesh'])].map(([, { value }]) => value);
const formats = {
  'agent file': [(text: string) => `name: büro\ncan: ${text}\n${model}`, readAgentFile],
  workflow: [
    (text: string) => `steps:\n  first: { ask: ${text}, who: Clerk }\n`,
    (path: string) => checkFlow(readFlowFile(path).written),
  ],
  settings: [(text: string) => `name: ${text}\nmesh: lab\n`, readSettings],
  'task list': [(text: string) => `${text}\nsecond\n`, readTaskLines],
} as const;
const legacyTexts = {
  'windows-1252': 'Grüner Tee für 5 €',
  'windows-1251': 'Проверяет счета и пишет отчёты',
  shift_jis: '請求書の合計を確認します',
};

describe.each(Object.entries(formats))('%s', (format, [compose, read]) => {
  test.each(Object.entries(legacyTexts))(
    'reads the same in %s, UTF-16, with a BOM and with any line end',
    async (legacy, text) => {
      const clean = compose(text).replace('büro', legacy === 'windows-1252' ? 'büro' : 'office');
      const expected = await read(save(clean));
      for (const lineEnd of ['\n', '\r\n', '\r']) {
        for (const encoding of [legacy, 'utf-8', 'utf-16le', 'utf-16be']) {
          for (const addBOM of encoding === legacy ? [false] : [false, true]) {
            const bytes = iconv.encode(clean.replaceAll('\n', lineEnd), encoding, { addBOM });
            expect(await read(save(bytes)), `${encoding} ${JSON.stringify(lineEnd)} ${addBOM}`).toEqual(
              expected,
            );
          }
        }
      }
    },
  );

  if (format !== 'task list') {
    test.each([
      ['a Markdown fence', (text: string) => `\`\`\`yaml\n${text}\`\`\`\n`],
      ['no-break spaces', (text: string) => text.replaceAll(/(?<=^ *|:) /gm, '\u00a0')],
      ['trailing no-break spaces', (text: string) => text.replaceAll('\n', '\u00a0\n')],
      ['decomposed accents', (text: string) => text.normalize('NFD')],
    ])('reads the same with %s', (_, change) => {
      const clean = compose('Grüner Tee');
      expect(read(save(change(clean)))).toEqual(read(save(clean)));
    });
  }
});

test('a no-break space inside a text is kept', () => {
  expect(readAgentFile(save(`can: Note:\u00a0walks 10\u00a0km\n${model}`)).can).toBe(
    'Note:\u00a0walks 10\u00a0km',
  );
});

test('a quoted number gets a message that names the quotes', () => {
  expect(() => readAgentFile(save(`can: x\n${model}  window: "8192"`))).toThrow('quotes');
});

test('a "#" that cuts a text is reported, and an ordinary comment is not', () => {
  const { warnings } = readFlowFile(
    save('steps:\n  close:\n    ask: Close ticket #4711 now\n    who: Clerk # or anybody\n'),
  );
  expect(warnings).toEqual([expect.stringMatching(/:3:.*"#4711 now"/)]);
});

test('long integers keep their digits in YAML and in messages', () => {
  const { tools } = readAgentFile(
    save(`can: x\n${model}tools: { mcp: a, env: { ID: 4820117365509923417, V: 1.10 } }`),
  );
  expect(tools![0]!.env).toEqual({ ID: '4820117365509923417', V: '1.10' });
  expect(readJsonObject(`{"id":4820117365509923417,"large":${1e20}}`)).toMatchObject({
    value: { id: '4820117365509923417', large: 1e20 },
  });
});

test('durations have one syntax', () => {
  const texts = ['500ms', '120s', '1.5h', '1h30m', '2w', '5 m', '90', 's', '5x', '-1s', ''];
  expect(texts.map((text) => parseDurationMs(text, 's'))).toEqual([
    500,
    120e3,
    5.4e6,
    5.4e6,
    1.2096e9,
    3e5,
    9e4,
    ...Array(4),
  ]);
  expect(readAgentFile(save(`can: x\n${model}  timeout: 2m`)).model).toMatchObject({ timeout: 120 });
});

test('settings take durations, and AMPMESH_HOME moves the data of a new node only', () => {
  vi.stubEnv('HOME', folder);
  const home = join(folder, 'elsewhere');
  const resolve = () =>
    resolveSettings({
      flags: { agentSilenceMs: '2m', keepFilesDays: '2w' },
      environment: { AMPMESH_HOME: home },
    }).values;
  expect(resolve()).toMatchObject({ agentSilenceMs: 120_000, keepFilesDays: 14, data: join(home, 'node') });
  for (const data of [join(folder, '.ampmesh/node'), join(home, 'node')]) {
    mkdirSync(data, { recursive: true });
    expect(resolve().data).toBe(data);
  }
  vi.unstubAllEnvs();
});

describe('files of other tools', () => {
  const crew =
    'buyer:\n  role: >\n    Tea buyer\n  goal: Choose for {season}\n  backstory: You taste.\n  verbose: true\npacker:\n  role: Packer\n';

  test('a CrewAI agents.yaml gives one agent each, with the chosen model', async () => {
    const flags = { url: 'http://127.0.0.1:1', model: 'q', set: ['season=spring'] };
    const sources = await readAgentSources([save(crew)], flags);
    expect(sources.map(({ path, text }) => readAgentFile(path, text))).toMatchObject([
      {
        name: 'buyer',
        can: 'Tea buyer: Choose for spring',
        instructions: expect.stringContaining('You taste.'),
        model: { name: 'q' },
      },
      { name: 'packer', can: 'Packer' },
    ]);
    expect(importAgents('a.yaml', crew)!.warnings).toEqual([
      expect.stringContaining('`verbose`'),
      expect.stringContaining('{season}'),
    ]);
  });

  test('a Claude Code subagent file is imported, and each ignored field is named', () => {
    const text =
      '---\r\nname: checker\r\ndescription: Checks labels. Example: tea #1\r\ntools: Read, Grep\r\nmodel: inherit\r\n---\r\n\r\nRead each label.\r\n';
    expect(importAgents('a.md', text)).toMatchObject({
      agents: [{ name: 'checker', can: 'Checks labels. Example: tea #1', instructions: 'Read each label.' }],
      warnings: [expect.stringContaining('`tools`'), expect.stringContaining('`model`')],
    });
    expect(() => importAgents('a.md', '# Notes')).toThrow('front matter');
  });

  test('an .mcp.json under tools gives one entry for each server', () => {
    const variable = (name: string) => `\${${name}}`;
    const files = {
      type: 'stdio',
      command: 'files',
      args: [variable('NO_SUCH_ROOT:-.')],
      env: { KEY: variable('KEY') },
      autoApprove: [],
    };
    const web = { type: 'http', url: 'http://127.0.0.1:1/mcp', headers: { 'X-Team': 'a' } };
    save(JSON.stringify({ mcpServers: { files, web, off: { command: 'x', disabled: true } } }), '.mcp.json');
    const warn = vi.fn();
    expect(readAgentFile(save(`can: x\n${model}tools: .mcp.json`), undefined, warn).tools).toMatchObject([
      { mcp: ['files', '.'], env: { KEY: 'env:KEY' } },
      { mcp: [web.url], headers: web.headers },
    ]);
    expect(warn.mock.calls).toEqual([[expect.stringContaining('`autoApprove`')]]);
  });
});
