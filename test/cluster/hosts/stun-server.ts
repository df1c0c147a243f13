/**
 * A STUN server on UDP port 3478 that returns the client's IPv4 address and port. @see RFC 8489, sections 5 and 14.2
 */
import { createSocket } from 'node:dgram';

const socket = createSocket('udp4').bind(3478);
socket.on('message', (request, { address, port }) => {
  const cookie = request.subarray(4, 8);
  const masked = (bytes: number[]) => bytes.map((byte, at) => byte ^ cookie[at]!);
  const head = [0x01, 0x01, 0, 12, ...request.subarray(4, 20)];
  const mapped = [
    0,
    0x20,
    0,
    8,
    0,
    1,
    ...masked([port >> 8, port & 0xff]),
    ...masked(address.split('.').map(Number)),
  ];
  socket.send(Buffer.from([...head, ...mapped]), port, address);
});
