/**
 * I/O for direct channels: relays messages between local agents and one libp2p stream per channel to another node.
 *
 * @example
 * const channelTransport = createLibp2pChannelTransport(transport, { meshId });
 * const channels = createChannelService({ channelTransport, linkOf, nodeOf, self, openEnvelope, note });
 * await channels.start();
 */
export { type ChannelService, createChannelService } from './channel-service.ts';
export { createLibp2pChannelTransport, describePath } from './libp2p-channel-transport.ts';
