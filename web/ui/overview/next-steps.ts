/** What a new mesh still lacks, each with the command that adds it. */
import type { SharedModel } from '../../../protocol/models/shared-models.ts';
import type { ShownNow } from '../../../server/web-api/browser/api-types.ts';
import { useSources } from '../explore/source-calls.ts';
import { type IconName, icon } from '../parts/icons.ts';
import { useNode } from '../parts/node-data.ts';
import { command } from '../parts/page-parts.ts';
import { badge, card, div, li, para, strong, tag } from '../parts/tags.ts';

const steps: readonly (readonly [IconName, string, string, string])[] = [
  ['spark', 'Add a model', 'Every agent of the mesh can then use it.', 'ampmesh add ollama'],
  [
    'agents',
    'Run an agent',
    'Others find it by what it can do.',
    'ampmesh agent new writer\nampmesh add writer.yaml',
  ],
  ['folder', 'Share a folder', 'Answers cite its files, which stay here.', 'ampmesh add ./notes --open'],
  ['machine', 'Invite a machine', 'It joins with the link that this prints.', 'ampmesh invite --trusted gpu'],
];

/** It is shown until the mesh has an agent. */
export function NextSteps({ now }: { readonly now: ShownNow }) {
  const models = useNode<readonly SharedModel[]>('shared-models').value ?? [];
  const machines = useSources('machines', {}).value ?? [];
  const done = [models.length > 0, false, machines.length > 0, now.nodes.length > 1];

  const rows = steps.map(([picture, title, text, line], at) =>
    li(
      '',
      div('row', icon(picture), strong(title), done[at] && badge('good', 'Done')),
      para('quiet', text),
      command(line),
    ),
  );
  return card(
    'Next steps',
    para('quiet', `Run these in a terminal on ${now.node}. This page shows each result at once.`),
    tag('ol')('next-steps', rows),
  );
}
