/** A TypeDoc plugin that lists the core names first. The table in `client/README.md` says which they are. */
import { readFileSync } from 'node:fs';
import { Comment, CommentTag, Converter } from 'typedoc';

const guide = readFileSync(new URL('../../client/README.md', import.meta.url), 'utf8');
const section = guide.split('\n## ').find((text) => text.startsWith('Core names'));
const coreNames = [...section.matchAll(/^\| `(\w+)` \|/gm)].map(([, name]) => name);

export function load(app) {
  app.converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
    const exported = project.children.flatMap((module) => module.children);
    for (const name of coreNames) {
      const reflection = exported.find((candidate) => candidate.name === name);
      if (reflection === undefined) throw new Error(`The core name "${name}" is not exported.`);
      const commented = reflection.signatures?.[0] ?? reflection;
      commented.comment ??= new Comment();
      commented.comment.blockTags.push(new CommentTag('@category', [{ kind: 'text', text: 'Core' }]));
    }
  });
}
