/** How the nodes of a test mesh find agents. An import of the simulator here would add its types to every agent's project. */
export const testIndexes = ['gossip', 'dht', 'auto'] as const;
export type TestIndex = (typeof testIndexes)[number];
