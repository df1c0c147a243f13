/** `node test/web/show-batches.ts` starts a mesh with a slow batch and two versions of a prompt, and prints a link to it. */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { defineAgent, defineSkill } from '../../index.ts';
import { startConsoleScene } from './console-scene.ts';
import { linkOf } from './scene.ts';

const teams = {
  billing: 'My invoice is wrong',
  shipping: 'The parcel has not arrived',
  accounts: 'I cannot sign in',
};
const prompts = {
  brief: 'Name the team.',
  guided: 'Name the team. Problems with signing in go to accounts.',
};

const scene = await startConsoleScene();
const { office, world } = scene;
try {
  await office.run(
    'add',
    scene.llm.url,
    '--name',
    'gpu',
    '--only',
    'mini-4',
    '--price',
    '3,15',
    '--concurrency',
    '32',
  );
  const sorters = Object.entries(prompts).map(([name, prompt]) => {
    const skill = defineSkill({ name: `sort-${name}`, description: 'Sorts a ticket', readOnly: true });
    return defineAgent({ name, skills: [skill.handle((text, self) => self.llm(`${prompt}\n${text}`))] });
  });
  await scene.run(office, sorters);

  let delayMs = 0;
  world.reply = ({ text }) => {
    const [team] = Object.entries(teams).find(([, ticket]) => text.includes(ticket))!;
    const isConfused = team === 'accounts' && !text.includes(prompts.guided);
    return { text: isConfused ? 'billing' : team, heldUntil: sleep(delayMs) };
  };

  const rows = Array.from({ length: 20 }, (_, at) =>
    Object.entries(teams).map(([team, text]) => `${text} (${at}),${team}`),
  ).flat();
  office.write('cases.csv', ['text,team', ...rows].join('\n'));
  for (const name of Object.keys(prompts)) {
    await office.run('call', `sort-${name}`, '--each', 'cases.csv', '--keep', 'team', '--name', name);
  }

  delayMs = 3_000;
  office.write('night.txt', Array.from({ length: 5_000 }, (_, at) => `${teams.shipping} (${at})`).join('\n'));
  await office.run(
    'call',
    'sort-guided',
    '--each',
    'night.txt',
    '--name',
    'night',
    '--concurrency',
    '2',
    '--detach',
  );

  process.stdout.write(`${await linkOf(scene.nodeOf(office))}\nCtrl-C ends it.\n`);
  await Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')]);
} finally {
  await scene.stop();
}
