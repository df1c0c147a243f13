/**
 * The protocol `/amp/invitation/1`, with which a new node redeems an invitation. libp2p negotiates it in place of the
 * encryption protocol, because a node that is not a member yet must get no connection on which it could open streams.
 * Each side sends one JSON frame. The frames hold no secret, and the swarm key encrypts them.
 */
import { createHash, createHmac, createPublicKey, sign, timingSafeEqual, verify } from 'node:crypto';
import type { ConnectionEncrypter, MessageStream } from '@libp2p/interface';
import * as z from 'zod';
import { readUtf8, utf8 } from '../../protocol/bytes.ts';
import * as f from '../../protocol/message-fields.ts';
import { encodeFrames, FrameReader } from './frame-reader.ts';
import { readPrivateKey } from './signing/private-key.ts';

const protocol = '/amp/invitation/1';
const frameBytesMax = 2_048;
const exchangeMs = 15_000;

const requestSchema = z.object({
  id: z.string().max(64),
  node: f.did,
  name: f.name,
  proof: z.string().max(64),
  /** Proves the invitation to an operator node that does not hold its secret. */
  signature: z.string().max(128).optional(),
  /** Instead of an invitation: the signed notice of a machine that has a copied key. */
  copy: z.string().max(1_024).optional(),
});
const replySchema = z.object({
  refusal: z.string().max(500).optional(),
  /** With a refusal: the operator's signed record that has ended the node's membership. */
  admission: z.unknown().optional(),
  /** With a refusal: this node knows the invitation. */
  isKnown: z.boolean().optional(),
  /** If another operator node might not refuse: the addresses of the other operator nodes. */
  operators: z.array(z.string().max(400)).max(8).optional(),
});
export type InvitationRequest = z.infer<typeof requestSchema>;
export type InvitationReply = z.infer<typeof replySchema>;

export const idOfInvitation = (secret: string) =>
  createHash('sha256').update(secret).digest('hex').slice(0, 12);

const keyOf = (secret: string) => readPrivateKey(createHmac('sha256', secret).update('key').digest());
const claimOf = (node: string, name: string) => utf8(`${protocol}\n${node}\n${name}`);

export const publicKeyOfInvitation = (secret: string) => keyOf(secret).export({ format: 'jwk' }).x!;

/** The proof names the node, so an eavesdropper cannot use it to admit another node. */
export function proveInvitation(secret: string, node: string, name: string): InvitationRequest {
  const proof = createHmac('sha256', secret).update(claimOf(node, name)).digest('base64url');
  const signature = sign(null, claimOf(node, name), keyOf(secret)).toString('base64url');
  return { id: idOfInvitation(secret), node, name, proof, signature };
}

export function isProven(
  { node, name, proof, signature = '' }: InvitationRequest,
  { secret, publicKey }: { readonly secret?: string | undefined; readonly publicKey: string },
): boolean {
  if (secret === undefined) {
    const key = createPublicKey({ format: 'jwk', key: { kty: 'OKP', crv: 'Ed25519', x: publicKey } });
    return verify(null, claimOf(node, name), key, Buffer.from(signature, 'base64url'));
  }

  const expected = Buffer.from(proveInvitation(secret, node, name).proof);
  return expected.length === Buffer.byteLength(proof) && timingSafeEqual(expected, Buffer.from(proof));
}

/** The inviting node's side. */
export function answerInvitations(answer: (request: InvitationRequest) => Promise<InvitationReply>) {
  return asEncrypter('secureInbound', async (stream, signal) => {
    const invitationRequest = requestSchema.parse(await readJson(stream, signal));
    writeJson(stream, await answer(invitationRequest));
    // Keep the stream open until the other side hangs up, which it does once it has the reply.
    await readJson(stream, signal);
  });
}

/** The new node's side. */
export function presentInvitation(request: InvitationRequest, onReply: (reply: InvitationReply) => void) {
  return asEncrypter('secureOutbound', async (stream, signal) => {
    writeJson(stream, request);
    onReply(replySchema.parse(await readJson(stream, signal)));
  });
}

function asEncrypter(
  side: 'secureInbound' | 'secureOutbound',
  exchange: (stream: MessageStream, signal: AbortSignal) => Promise<void>,
): () => ConnectionEncrypter {
  const end = () => Promise.reject(new Error('an invitation opens no connection'));
  return () => ({
    protocol,
    secureInbound: end,
    secureOutbound: end,
    [side]: (stream: MessageStream) => exchange(stream, AbortSignal.timeout(exchangeMs)).then(end),
  });
}

function readJson(stream: MessageStream, signal: AbortSignal): Promise<unknown> {
  const { promise, resolve, reject } = Promise.withResolvers<Uint8Array>();
  const reader = new FrameReader(frameBytesMax);
  stream.addEventListener('message', ({ data }) => {
    const frames = reader.push(data.subarray());
    if (frames === undefined) reject(new Error('a frame is too long'));
    else if (frames[0] !== undefined) resolve(frames[0]);
  });
  stream.addEventListener('close', () => reject(new Error('the connection closed')));
  signal.addEventListener('abort', () => reject(signal.reason));
  return promise.then((frame) => JSON.parse(readUtf8(frame) ?? ''));
}

function writeJson(stream: MessageStream, value: object): void {
  stream.send(encodeFrames([utf8(JSON.stringify(value))]));
}
