/** `ampmesh mcp install`, always in a home folder that the test made. */
import {
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { assistantSettings, locateSettings } from '../../../cli/mcp/assistant-settings.ts';
import { planChange } from '../../../cli/mcp/settings-change.ts';
import { ampmesh, useIntegrationMesh } from '../../harness/integration-mesh.ts';

const { mesh, launch } = useIntegrationMesh();
const entry = { command: 'C:\\My "tools"\\node', args: ['mcp'] };
const json = '{\n\t// mine\n\t"mcpServers": { "other": { "command": "x" } },\n\t"theme": "grün",\n}\n';
const toml = '# mine\ntheme = "grün"\n\n[mcp_servers.other]\ncommand = "x"';

function homeWith(name: string, content: string | Buffer) {
  const settings = assistantSettings[name]!;
  const home = mkdtempSync(join(mesh.folder, 'home-'));
  const path = join(home, settings.file);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(join(home, 'dotfile'), content);
  symlinkSync(join(home, 'dotfile'), path);
  return { home, path, plan: (wanted?: object) => planChange(settings, home, wanted) };
}

test.each(Object.keys(assistantSettings))(
  'settings of %s, however saved, get the entry and are undone to the byte',
  (name) => {
    const text = name === 'codex' ? toml : json;
    const windows = `\ufeff${text.replaceAll('\n', '\r\n')}`;
    for (const bytes of [Buffer.from(''), Buffer.from(text), Buffer.from(windows)]) {
      const { path, plan } = homeWith(name, bytes);
      plan({ command: 'earlier' })!.write();
      plan(entry)!.write();
      expect(plan(entry)).toBeUndefined();
      expect(plan()!.before).toMatchObject(entry);
      expect(lstatSync(path).isSymbolicLink()).toBe(true);
      plan()!.write();
      expect(readFileSync(path)).toEqual(bytes);
    }
  },
);

test.each([
  ['claude', json],
  ['codex', toml],
])('undoing keeps what %s has changed since', (name, text) => {
  const { path, plan } = homeWith(name, text);
  plan(entry)!.write();
  writeFileSync(path, readFileSync(path, 'utf8').replace('grün', 'blau'));
  plan()!.write();
  for (const kept of ['mine', 'blau', 'other']) expect(readFileSync(path, 'utf8')).toContain(kept);
  expect(readFileSync(path, 'utf8')).not.toContain('ampmesh');
});

test.each([
  ['claude', '{\n"a": '],
  ['claude', Buffer.from('\ufeff{}', 'utf16le')],
  ['cursor', '[]'],
  ['codex', 'a = '],
  ['codex', 'mcp_servers = { a = {} }'],
])('settings of %s that cannot be changed safely are refused: %j', (name, text) =>
  expect(() => homeWith(name, text).plan(entry)).toThrow(),
);

test('the command shows the change for each detected assistant, and writes only after consent', async () => {
  const { home, path } = homeWith('claude', json);
  mkdirSync(join(home, '.cursor'));
  const install = (typed: string) => {
    const { child, ended } = launch([...ampmesh, 'mcp', 'install', '--name', 'anna'], { HOME: home });
    child.stdin.end(typed);
    return ended;
  };
  expect(await install('')).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('"mcp","--name","anna"'),
  });
  expect(readFileSync(path, 'utf8')).toBe(json);
  expect(await install('y\n')).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('channels server:ampmesh'),
  });
  const { command, args } = JSON.parse(readFileSync(join(home, '.cursor/mcp.json'), 'utf8')).mcpServers
    .ampmesh;
  expect([command, args[0]]).toEqual(ampmesh);
  expect(existsSync(join(home, '.gemini'))).toBe(false);
});

test("hooks go beside the user's own, into the folders that variables name, and are removed again", async () => {
  const home = mkdtempSync(join(mesh.folder, "it's home-"));
  const env = {
    HOME: home,
    CLAUDE_CONFIG_DIR: join(home, 'c'),
    CODEX_HOME: join(home, 'x'),
    XDG_CONFIG_HOME: join(home, 'g'),
  };
  const own = { hooks: [{ type: 'command', command: 'say done' }] };
  const settings = join(home, 'c/settings.json');
  for (const folder of ['c', 'x', 'g/opencode', '.cursor', '.gemini', '.qwen']) {
    mkdirSync(join(home, folder), { recursive: true });
  }
  writeFileSync(settings, JSON.stringify({ hooks: { Stop: [own] } }));
  const install = async (...flags: string[]) =>
    (await launch([...ampmesh, 'mcp', 'install', '--yes', ...flags], env).ended).stdout;
  const read = (file: string) => JSON.parse(readFileSync(join(home, file), 'utf8'));
  const ours = (ending: string) => ({ command: expect.stringMatching(` mcp hook .*--format ${ending}$`) });
  await install();
  expect(await install()).not.toContain('+');
  expect(read('c/settings.json').hooks).toMatchObject({
    SessionStart: [{ hooks: [ours('claude start')] }],
    Stop: [own, { hooks: [ours('claude end')] }],
  });
  expect(read('.cursor/hooks.json')).toMatchObject({ version: 1, hooks: { stop: [ours('cursor end')] } });
  expect(read('.gemini/settings.json')).toMatchObject({
    mcpServers: { ampmesh: {} },
    hooks: { AfterAgent: [{}] },
  });
  expect(read('g/opencode/opencode.json').mcp.ampmesh).toMatchObject({
    type: 'local',
    command: [...ampmesh, 'mcp', '--assistant', 'opencode', '--tools', 'few'],
  });
  for (const file of ['c/.claude.json', 'x/config.toml', 'x/hooks.json', 'g/opencode/plugins/ampmesh.js']) {
    expect(existsSync(join(home, file)), file).toBe(true);
  }
  writeFileSync(settings, JSON.stringify({ ...read('c/settings.json'), theme: 'dark' }));
  await install('--undo');
  expect(read('c/settings.json')).toEqual({ hooks: { Stop: [own] }, theme: 'dark' });
  expect(
    readdirSync(home, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile()),
  ).toHaveLength(1);
  expect(locateSettings(assistantSettings.codex!, home, { CODEX_HOME: '' }).file).toBe(
    join(home, '.codex/config.toml'),
  );
});
