import { expect, test } from 'vitest';
import { assistantSettings, editJson, readJson, withEntry } from './assistant-settings.ts';

const listNotes = (text: string) => text.match(/note\d/g);
const own = '// note1\n"ampmesh": { // note2\n"url": "http://x" } /* note3, */';

test.each([
  own,
  `${own}, // note4\n`,
  `${own},\n// note4\n"b": {}`,
  `"a": {}, // note0\n${own}`,
  `"a": {} /* note0 */, ${own}, "b": {}`,
])('removing or restoring an entry keeps the comments of %j', (servers) => {
  for (const entry of [undefined, { command: 'earlier' }]) {
    const text = withEntry(assistantSettings.cursor!, `{ "mcpServers": { ${servers} } }`, entry);
    expect(listNotes(text)).toEqual(listNotes(servers));
  }
});

test.each([0, 1, 2])('removing item %i of a list keeps comments, and plain JSON stays plain', (at) => {
  const rest = { list: [0, 1, 2].toSpliced(at, 1) };
  const text = editJson('{"list":[/* note0 */0, // note1\r\n1, /* note2 */2]}', ['list', at], undefined);
  expect([readJson(text), listNotes(text)?.length]).toEqual([rest, 3]);
  for (const indent of [0, 2]) {
    expect(editJson(JSON.stringify({ list: [0, 1, 2] }, null, indent), ['list', at], undefined)).toBe(
      JSON.stringify(rest, null, indent),
    );
  }
});

test('removing a TOML table keeps the comments at the ends of its lines', () => {
  const text = `[mcp_servers.ampmesh] # note1\nargs = ["\\"#a", '#b'] # note2\n# note3\n`;
  expect(withEntry(assistantSettings.codex!, text, undefined)).toBe('# note1\n# note2\n# note3\n');
});
