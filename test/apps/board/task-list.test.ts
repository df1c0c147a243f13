import { expect, test } from 'vitest';
import { parseTaskList } from '../../../apps/build/board/task-list.ts';

test.each([
  ['plain lines', 'a.txt', 'One\r\n\r\n#12 is slow\n{"text":"Two"}', ['One', '#12 is slow', 'Two']],
  ['plain lines under a heading', 'a.md', 'Plan\n====\nOne\nTwo\n', ['One', 'Two']],
  [
    'bullets and numbers',
    '-',
    '# Plan\nSome prose.\n\n* One\n  more\n\n1. Two\n2. ~~Old~~',
    ['One\nmore', 'Two'],
  ],
  ['details', 'a.md', '- [ ] One\n  - [x] a\n  - b\n\n- [ ] Two', ['One\n- [x] a\n- b', 'Two']],
  ['groups', 'a.md', '- Web\n  - [ ] One\n- [X] Done\n  - [ ] Two\n  - note', ['One', 'Two']],
  [
    'comments',
    'a.md',
    '<!--\n- [ ] No\n-->\n- [ ] One <!-- x -->\n- [ ] `<!-- y -->`',
    ['One', '`<!-- y -->`'],
  ],
  ['other blocks', 'a.md', '---\ntags:\n- x\n---\n~~~\n- No\n~~~\n> - No\n\n|a|\n|-|\n|b|\n\n- One', ['One']],
])('a task list with %s gives only its open tasks', (_name, file, content, texts) => {
  expect(parseTaskList(content, file).tasks).toEqual(texts.map((text) => ({ text })));
});
