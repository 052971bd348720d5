/** Serves the files of the web console. They hold no data, so they need no login. */
import { createHash } from 'node:crypto';
import { extname } from 'node:path';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import Type from 'typebox';
import { readConsoleFiles } from '../../../config/console-files.js';
import { nodeEndpoints } from '../access/node-origins.js';
import { NO_ACL } from '../access/route-rule.js';
import { Problem } from '../handlers/problem.js';
import { responses } from '../openapi.js';

const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html',
  '.js': 'text/javascript',
  '.css': 'text/css',
  '.svg': 'image/svg+xml',
};
const POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
  "trusted-types 'none'",
].join('; ');
/** A CSP source cannot be an IPv6 address, or a name with other characters. */
const CSP_SOURCE = /^https?:\/\/[a-z\d.-]+:\d+$/i;

type File = { readonly bytes: Buffer; readonly etag: string; gzipped?: Promise<Buffer> };

const page = {
  summary: 'The web console.',
  access: NO_ACL,
  security: [],
  response: responses(200, 'The page.', Type.String(), ['text/html']),
};
const asset = {
  ...page,
  summary: 'A file of the web console.',
  params: Type.Object({ file: Type.String({ description: 'the name of the file' }) }),
  response: responses(200, 'The file.', Type.String(), Object.values(TYPES)),
};

export function consoleRoutes(app: FastifyInstance): void {
  // Read with the code, so that an upgrade cannot give this process the page of another version.
  const files = new Map<string, File>();
  for (const [name, bytes] of readConsoleFiles()) {
    const etag = `W/"${createHash('sha256').update(bytes).digest('base64url')}"`;
    files.set(name, { bytes, etag });
  }

  const send = async (name: string, { headers, service }: FastifyRequest, reply: FastifyReply) => {
    const file = files.get(name);
    if (file === undefined) throw new Problem(404, 'NO_SUCH_ROUTE', 'the console has no such file');
    const nodes = nodeEndpoints(service).flatMap(({ url }) => (CSP_SOURCE.test(url) ? url : []));
    reply.type(`${TYPES[extname(name)]}; charset=utf-8`).headers({
      'content-security-policy': `${POLICY}; connect-src ${["'self'", ...nodes].join(' ')}`,
      'x-content-type-options': 'nosniff',
      'referrer-policy': 'strict-origin',
      'cache-control': 'no-cache',
      vary: 'accept-encoding',
      etag: file.etag,
    });
    if (headers['if-none-match'] === file.etag) return reply.code(304).send();
    if (!acceptsGzip(headers['accept-encoding'])) return reply.send(file.bytes);
    file.gzipped ??= promisify(gzip)(file.bytes, { level: 9 });
    return reply.header('content-encoding', 'gzip').send(await file.gzipped);
  };

  app.get('/console', { schema: page }, (request, reply) => send('index.html', request, reply));

  app.get<{ Params: { file: string } }>('/console/:file', { schema: asset }, (request, reply) => {
    const { file } = request.params;
    // The page's relative URLs work only from /console.
    if (file === '' || file === 'index.html') return reply.redirect('../console');
    return send(file, request, reply);
  });
}

function acceptsGzip(header = ''): boolean {
  const isRefused = (coding: string) => /;\s*q=0(\.0*)?\s*$/i.test(coding);
  return header.split(',').some((coding) => /\bgzip\b/i.test(coding) && !isRefused(coding));
}
