/** The line about a shared server that `ampmesh add` and `ampmesh status` show. */

import { countOf } from '../../../protocol/formatting/count-of.ts';
import { describeLimit, listLimits } from '../../../protocol/models/model-budgets.ts';
import type { ModelServer } from '../../../protocol/models/shared-models.ts';
import type { AgentTool } from '../agent/index.ts';

const namesMax = 8;

export function describeModelShare({ models, audience, budget }: ModelServer): string {
  const names = listNames(models.map(({ name }) => name));
  const limits = listLimits(budget).map(describeLimit).join(', ');
  const lacksCachePrice = models.some(({ price }) => price && price.in > 0 && price.cacheRead === undefined);
  const cache = lacksCachePrice ? '; cached input costs the full price (see --price)' : '';
  return `${countOf(models.length, 'model')} (${names}) ${describeAudience(audience)}; ${limits === '' ? 'no budget' : `budget: ${limits}`}${cache}`;
}

/** Describes the terms that the owner of a provider's key agrees to. */
export function describeProviderShare({ url, models, audience, budget }: ModelServer): string[] {
  const facts = models.slice(0, namesMax).map(({ name, window, price }) => {
    const cost = price
      ? `$${price.in} for a million input tokens and $${price.out} for output`
      : 'price unknown';
    return `${name}: a context window of ${window} tokens; ${cost}.`;
  });
  const limits = listLimits(budget).map(describeLimit).join(' and ');
  const spenders =
    audience === undefined ? 'Everybody in the mesh but guests' : `Only ${listNames(audience)}`;
  return [
    ...facts,
    `${spenders} may spend this key${limits === '' ? ', without a limit' : `, up to ${limits}`}. To change that, repeat this command with --with or --budget.`,
    `Questions and the sources that they match are sent to ${new URL(url).host}. Private sources are sent only if they allow hosted LLMs.`,
  ];
}

export function describeToolShare(tools: readonly AgentTool[], audience?: readonly string[]): string {
  const guarded = tools.filter(({ needsApproval }) => needsApproval).map(({ name }) => name);
  const approval = guarded.length === 0 ? 'none needs approval' : `approval needed for ${listNames(guarded)}`;
  return `${countOf(tools.length, 'tool')} ${describeAudience(audience)}; ${approval}`;
}

function describeAudience(audience: readonly string[] | undefined): string {
  return `for ${audience === undefined ? 'everybody but guests' : listNames(audience)}`;
}

function listNames(names: readonly string[]): string {
  const more = names.length > namesMax ? ` and ${names.length - namesMax} more` : '';
  return `${names.slice(0, namesMax).join(', ')}${more}`;
}
