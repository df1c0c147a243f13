/**
 * The shell of direct channels: passes words between local agents and one stream per channel to another node.
 *
 * @example
 * const channels = createChannelDesk({ carrier: createLibp2pCarrier(transport, { meshId }), ...peer });
 * await channels.start();
 */
export { type ChannelService, createChannelService } from './channel-service.ts';
export { createLibp2pChannelTransport, describePath } from './libp2p-channel-transport.ts';
