/** Which commands of a sandbox may use the network, from fewest to most. */
export const networkChoices = ['none', 'setup', 'all'] as const;
