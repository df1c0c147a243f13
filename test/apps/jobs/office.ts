/** Four agents that disagree about vacation days, and model-written replies to their prompts. */
import { type Call, task } from './team-world.ts';

export const office = {
  law: { can: 'Knows employment law', instructions: 'The legal minimum is 20 vacation days.' },
  handbook: { can: 'Knows the company handbook', instructions: 'The 2025 handbook grants 30 vacation days.' },
  payroll: { can: 'Knows payroll records', instructions: 'The 2019 table lists 25 vacation days.' },
  contracts: { can: 'Knows work contracts', instructions: 'Contracts since 2025 grant 30 vacation days.' },
};

export function replyAsOffice(call: Pick<Call, 'kind' | 'system' | 'prompt'>) {
  const { kind, system, prompt } = call;
  const others = [...prompt.matchAll(/^(\S+): Knows/gm)].map(([, name]) => name!);
  if (kind === 'notes') return { notes: [1] };
  if (kind === 'plan' && prompt.includes('You already have these results')) {
    return { plan: { action: 'answer' } };
  }
  if (kind === 'plan') {
    return {
      plan: {
        action: 'gather',
        tasks: others.map((name) => task(name, 'How many vacation days, by which source?')),
      },
    };
  }
  if (kind === 'ballot') {
    return { choice: [prompt.includes('2025') ? '30 days' : '20 days'], why: 'The newest.' };
  }
  if (/^`+ (the )?question$/m.test(prompt)) return system.split('\n')[1]!;
  const cite = (days: string) =>
    [...prompt.matchAll(/(\[\d\]) \S+\n(.*)/g), ['', '[you]', system]]
      .flatMap(([, number, text]) => (text!.includes(`${days} vac`) ? number : []))
      .join('');
  return `You get 30 vacation days ${cite('30').replace('[you]', '')}.\n\nCONFLICT: ${['30', '20', '25'].map((days) => `${days} days ${cite(days)}`).join(' | ')}`;
}
