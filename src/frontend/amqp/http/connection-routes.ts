/** /api/connections: lists and closes the AMQP connections of all nodes. */
import type { FastifyInstance } from 'fastify';
import type { MainService } from '../../../service/service.js';
import type { ConnectionInfo } from '../connection-info.js';
import { listing } from './listing.js';
import { type Call, found, nodeName, route } from './route.js';

export function connectionRoutes(app: FastifyInstance): void {
  const list = async (call: Call) => listing(call, await connectionsOf(call.service));
  route(app, 'GET', '/connections', list);
  route(app, 'GET', '/vhosts/:vhost/connections', list);
  route(app, 'GET', '/connections/:name', async ({ service, name }) =>
    found((await connectionsOf(service)).find((connection) => connection.name === name)),
  );
  route(app, 'DELETE', '/connections/:name', async ({ service, name, request }) => {
    const reason = String(request.headers['x-reason'] ?? 'Closed via management plugin');
    found((await service.connections.close(name, reason)) || null);
  });
}

export async function connectionsOf(service: MainService) {
  return ((await service.connections.list()) as ConnectionInfo[]).map(describe);
}

function describe(info: ConnectionInfo) {
  const properties: { connection_name?: unknown } = JSON.parse(info.clientPropertiesJson);
  return {
    name: info.name,
    node: nodeName(info.nodeId),
    type: 'network',
    protocol: 'AMQP 0-9-1',
    state: info.isBlocked ? 'blocked' : 'running',
    user: info.user,
    vhost: info.vhost,
    host: info.address.host,
    port: info.address.port,
    peer_host: info.peer.host,
    peer_port: info.peer.port,
    ssl: info.hasTls,
    auth_mechanism: info.mechanism,
    channels: info.channels,
    channel_max: info.channelMax,
    frame_max: info.frameMax,
    timeout: info.heartbeatSeconds,
    connected_at: Math.round(info.openedAtMs),
    recv_oct: info.receivedBytes,
    send_oct: info.sentBytes,
    client_properties: properties,
    user_provided_name: properties.connection_name,
  };
}
