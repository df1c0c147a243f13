/**
 * An LLM agent's bid as labels among the `guarantees` of its capability. Nodes of every release pass those on, and they
 * do not change the capability's embedding.
 */
import { type OwnBid, ownBidSchema } from './messages.ts';

/** Alone, it says that the agent bids by call. With `/PRICE/EDITION/MODEL`, that is its bid for every question. */
const bidLabel = 'amp/bid';
const toolLabel = 'amp/tool/';
const labelsMax = 16;
const labelLengthMax = 64;

/** Stays when an agent that bids by call has stopped, so that requesters can name it as an offline holder of notes. */
const stoppedHolderLabel = 'amp/notes';

export const isBidLabel = (label: string) =>
  label === bidLabel || label.startsWith(`${bidLabel}/`) || label.startsWith(toolLabel);

/** Returns `guarantees` with the labels of `bid`. Without a bid, or with one that does not fit, the agent is asked. */
export function withBidLabels(guarantees: readonly string[], bid: OwnBid | undefined): readonly string[] {
  const others = guarantees.filter((label) => !isBidLabel(label) && label !== stoppedHolderLabel);
  const labels = [
    [bidLabel, bid?.price, bid?.edition, bid?.model].join('/'),
    ...(bid?.tools ?? []).map((name) => `${toolLabel}${name}`),
  ];
  const isStated = bid !== undefined && (bid.provides ?? bid.requires) === undefined;
  const fits =
    labels.every(({ length }) => length <= labelLengthMax) && others.length + labels.length <= labelsMax;
  return [...others, ...(isStated && fits ? labels : [bidLabel])].slice(0, labelsMax);
}

/** Returns `guarantees` for an agent that no longer bids. */
export function withoutBidLabels(guarantees: readonly string[]): readonly string[] {
  return guarantees
    .map((label) => (label === bidLabel ? stoppedHolderLabel : label))
    .filter((label) => !isBidLabel(label));
}

export const isHolderLabel = (label: string) => label === bidLabel || label === stoppedHolderLabel;

/** Returns `undefined` if the agent must be asked for its bid. */
export function readStandingBid(labels: readonly string[]): OwnBid | undefined {
  const stated = labels.find((label) => label.startsWith(`${bidLabel}/`));
  const [price, edition, model] = stated?.slice(bidLabel.length + 1).split('/') ?? [];
  const tools = labels
    .filter((label) => label.startsWith(toolLabel))
    .map((label) => label.slice(toolLabel.length));
  const bid = { knowledge: 0, price: Number(price), load: 0, edition, model };
  return ownBidSchema.safeParse({ ...bid, ...(tools.length > 0 && { tools }) }).data;
}
