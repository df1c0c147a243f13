/** The context windows and prices of hosted models, from Pydantic's `genai-prices`. It is read offline. */
import {
  findHostedApi,
  type HostedApi,
  hostedApiUrls,
  type ModelFacts,
} from '../../../protocol/models/shared-models.ts';

/** A prompt fills 70 % of the window at most. It then stays below 200,000 tokens, where prices rise and OpenAI's input ends. */
const windowTokensMax = 272_000;
/** The current models of OpenAI, Anthropic and Google have at least this, and a new one is not in the catalogue yet. */
const unknownWindowTokens = 128_000;

/** For a provider's model at any address, such as a gateway. */
export const lookUpProviderModel = (api: HostedApi, name: string) => lookUpModel(hostedApiUrls[api], name);

/** Prices are US dollars, at the moment when they are read: some depend on the hour. A server of the user's own has none. */
export async function lookUpModel(
  url: string,
  name: string,
  provider?: HostedApi,
): Promise<Pick<ModelFacts, 'window' | 'price'>> {
  // Many servers speak OpenAI's protocol, so only its address identifies OpenAI.
  const api = findHostedApi(url) ?? (provider === 'openai' ? undefined : provider);
  if (api === undefined && !url.startsWith('https:')) return {};
  const { calcPrice } = await import('@pydantic/genai-prices');
  const usage = { input_tokens: 1_000, output_tokens: 1_000 };
  const calculate = (serviceTier?: string) =>
    calcPrice(usage, name.replace(/^models\//, ''), {
      ...(api ? { providerId: api } : { providerApiUrl: url }),
      ...(serviceTier && { priceContext: { service_tier: serviceTier } }),
    });
  const catalogueEntry = calculate();
  // The library guesses the provider from the model's name if it does not know the address.
  if (
    catalogueEntry === null ||
    (api === undefined && !new RegExp(catalogueEntry.provider.api_pattern).test(url))
  ) {
    return api === undefined ? {} : { window: unknownWindowTokens };
  }
  const window = catalogueEntry.model.context_window ?? (api && unknownWindowTokens);
  const perMillion = (price: number) => Number((price * 1_000).toPrecision(6));
  function readRate(name: string, promptTokens = 0): number | undefined {
    const rate = (calculate() ?? catalogueEntry!).model_price[name];
    if (typeof rate !== 'object') return rate;
    return rate.tiers.findLast(({ start }) => promptTokens > start)?.price ?? rate.base;
  }

  const starts = Object.values(catalogueEntry.model_price).flatMap((rate) =>
    typeof rate === 'object' ? rate.tiers.map(({ start }) => start) : [],
  );
  const tiers = [...new Set(starts)]
    .sort((a, b) => a - b)
    .map((above) => ({
      above,
      in: readRate('input_mtok', above + 1) ?? 0,
      out: readRate('output_mtok', above + 1) ?? 0,
      cacheRead: readRate('cache_read_mtok', above + 1),
      cacheWrite: readRate('cache_write_mtok', above + 1),
      cacheWriteLong: readRate('cache_write_1h_mtok', above + 1),
      reasoning: readRate('output_reasoning_mtok', above + 1),
    }));

  const factors = (catalogueEntry.model.price_variants ?? [])
    .map(({ when }) => when.service_tier)
    .filter((tier) => typeof tier === 'string')
    .map((tier) => [
      tier,
      Number((calculate(tier)!.total_price / catalogueEntry.total_price).toPrecision(4)),
    ]);
  return {
    ...(window && { window: Math.min(window, windowTokensMax) }),
    price: {
      ...(tiers.length > 0 && { tiers }),
      ...(factors.length > 0 &&
        catalogueEntry.total_price > 0 && { serviceTiers: Object.fromEntries(factors) }),
      get in() {
        return perMillion((calculate() ?? catalogueEntry).input_price);
      },
      get out() {
        return perMillion((calculate() ?? catalogueEntry).output_price);
      },
      get cacheRead() {
        return readRate('cache_read_mtok');
      },
      get cacheWrite() {
        return readRate('cache_write_mtok');
      },
      get cacheWriteLong() {
        return readRate('cache_write_1h_mtok');
      },
      get reasoning() {
        return readRate('output_reasoning_mtok');
      },
    },
  };
}
