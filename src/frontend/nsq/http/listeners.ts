/** The HTTP APIs of nsqd and nsqlookupd, on the HTTP front end's server. Main thread. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { authorizeRoutes } from '../../http/access/authorize-routes.js';
import type { HttpApi } from '../../http/fastify-app.js';
import { HttpListener } from '../../http/http-listener.js';
import { channelRoutes, topicRoutes } from './admin-routes.js';
import { sendProblem } from './errors.js';
import { lookupRoutes } from './lookup-routes.js';
import { infoRoute, pingRoute } from './node-routes.js';
import { publishRoutes } from './publish-routes.js';
import { statsRoute } from './stats-route.js';

export class NsqdListener extends HttpListener {
  protected override async loadApi(): Promise<HttpApi> {
    return apiOf([pingRoute, infoRoute, statsRoute, publishRoutes, topicRoutes, channelRoutes]);
  }
}

export class LookupListener extends HttpListener {
  protected override async loadApi(): Promise<HttpApi> {
    return apiOf([pingRoute, lookupRoutes]);
  }
}

function apiOf(routes: readonly ((app: FastifyInstance) => void)[]): HttpApi {
  const addRoutes = (app: FastifyInstance): void => {
    authorizeRoutes(app);
    for (const add of routes) add(app);
  };
  return { addRoutes, prepare, sendProblem };
}

function prepare({ raw: { headers } }: FastifyRequest, reply: FastifyReply): void {
  // Without this header go-nsq expects an older envelope, and finds no producers.
  reply.header('x-nsq-content-type', 'nsq; version=1.0');
  // A message is the body as sent, whatever these say.
  headers['content-type'] = 'application/octet-stream';
  delete headers['content-encoding'];
  // go-nsq sends its AUTH secret to lookups as a bearer token. Real tokens have no colon.
  const secret = /^bearer (.*)$/i.exec(headers.authorization ?? '')?.[1];
  if (secret?.includes(':')) {
    headers.authorization = `Basic ${Buffer.from(secret, 'latin1').toString('base64')}`;
  }
}
