/** One agent on each node forms coalitions with the others, claims their results and votes. The second has an older client. */
import { expect, onTestFinished } from 'vitest';
import * as current from '../../client.ts';

/** It covers the restart of a node on a busy machine. */
const timeoutMs = 120_000;

export async function startTeamwork(
  nodes: readonly { readonly url: string; readonly token: string }[],
  oldClient: string,
) {
  const old: typeof current = await import(oldClient);
  const names = nodes.map((_, at) => `scout-${at}`);
  const claims = nodes.map((): string[] => []);

  const members = await Promise.all(
    nodes.map(async (node, at) => {
      const { defineAgent, defineSkill, startAgents } = at === 1 ? old : current;
      const probe = defineSkill({ name: 'probe', description: 'Measures soil moisture', readOnly: true });
      const skills = [probe.handle((plot) => `${plot} is dry`)];
      const scout = defineAgent({ name: names[at]!, skills, onBallot: () => 'yes' });

      const [self] = await startAgents([scout], { nodes: [node] });
      onTestFinished(() => self!.agent.close());
      return { self: self!, probe };
    }),
  );

  async function playRound(at: number, count: number): Promise<void> {
    const { self, probe } = members[at]!;
    const plot = `Plot ${at}.${count}`;
    const finding = `${plot} is dry`;

    // A client of 0.9.0 only bids. Its own coalitions fail if no bid arrives within two seconds.
    if (at !== 1) {
      const parts = { soil: probe.with(plot) };
      const team = await self.formCoalition({ goal: `Survey ${plot}`, parts, timeoutMs });
      expect(team.results.soil).toBe(finding);
    }
    await self.graph.claim(finding, { subject: self.name, predicate: plot, value: 'dry' });
    claims[at]!.push(finding);

    // With a client or a node of 0.9.0, a requester can miss the outcome during a restart. The first node goes back to it.
    if (at < 2) return;
    const vote = await self.decide({
      question: `Water ${plot}?`,
      options: ['yes', 'no'],
      voters: names,
      timeoutMs,
    });
    expect(vote.outcome).toBe('yes');
  }

  async function expectClaimsEverywhere(): Promise<void> {
    for (const { self } of members)
      for (const [at, subject] of names.entries()) {
        const read = async () =>
          (await self.graph.query({ subject, limit: 1_000 })).map(({ text }) => text).sort();
        await expect.poll(read).toEqual(claims[at]!.toSorted());
      }
  }

  return { claims, playRound, expectClaimsEverywhere };
}
