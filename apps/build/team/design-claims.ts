/** A build's design as claims in the knowledge graph of the commons. Their subject is the name of the build's board. */
import { type Known, openMemory } from '../../../client/graph/index.ts';
import type { Build } from './build.ts';

/** The current parts of the design, each with its claim if that has reached this node. */
export async function findClaims({ agent, board, design }: Build) {
  const known = await openMemory(agent, 'commons').query({ subject: board.name });
  const claimOf = (name: string, text: string): Known | undefined =>
    known.find(({ body }) => body.value === name && body.text === text);
  return design.map(({ name, text }) => ({ name, text, claim: claimOf(name, text) }));
}

export async function publishDesign(build: Build): Promise<void> {
  const commons = openMemory(build.agent, 'commons');
  for (const { name, text, claim } of await findClaims(build)) {
    if (claim === undefined) {
      await commons.claim({ type: 'hypothesis', subject: build.board.name, value: name, text });
    }
  }
}

/** Takes a stance on one part of the design, or on all parts. */
export async function attestDesign(
  build: Build,
  stance: 'support' | 'dispute',
  evidence: string,
  part?: string,
) {
  const commons = openMemory(build.agent, 'commons');
  for (const { name, claim } of await findClaims(build)) {
    const hasDisputed = claim?.attestations.some(
      (attestation) => attestation.author === build.agent.did && attestation.stance === 'dispute',
    );
    if (claim !== undefined && !hasDisputed && name === (part ?? name)) {
      await commons.attest(claim.id, { stance, evidence: [evidence] });
    }
  }
}
