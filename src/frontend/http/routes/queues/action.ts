/**
 * Declares `POST /queues/{topic}/NAME`, an action on one subscription. Its options are accepted as
 * query parameters, which suit curl, and as a JSON body, which suits programs. Lists are accepted
 * only in the body.
 */
import type { FastifyInstance, FastifyReply, FastifySchema } from 'fastify';
import Type, { type Static, type TObject, type TProperties } from 'typebox';
import type { SubscriptionRef } from '../../../../service/queues/queue-types.js';
import { needs } from '../../access/route-rule.js';
import { JSON_TYPE } from '../../body/body.js';
import type { HttpContext } from '../../handlers/context.js';
import { badRequest } from '../../handlers/problem.js';
import { TopicParams } from '../../parameters.js';
import { checkedBody } from '../../validation.js';
import { optionalText } from './message-schemas.js';

export const SUBSCRIPTION = {
  subscription: optionalText('names a subscription; the default has the name of the queue'),
};

export type TopicRoute<Query extends TObject = TObject> = {
  Params: Static<typeof TopicParams>;
  Querystring: Static<Query>;
};

export type ActionCall<Options> = {
  readonly service: HttpContext;
  readonly ref: SubscriptionRef;
  readonly options: Options;
  readonly reply: FastifyReply;
};

export function closedObject<P extends TProperties>(properties: P) {
  return Type.Object(properties, { additionalProperties: false });
}

export function refOf(topic: string, { subscription = topic }: { subscription?: string }) {
  return { topic, name: subscription };
}

/** Every option must be optional. The service checks the subscription's group. */
export function addAction<P extends TProperties>(
  app: FastifyInstance,
  name: string,
  { options, ...described }: FastifySchema & { readonly options: P },
  handle: (call: ActionCall<Static<TObject<P>>>) => Promise<unknown>,
): void {
  const all = closedObject<TProperties>({ ...SUBSCRIPTION, ...options });
  const scalars = Object.entries(all.properties).filter(([, option]) => !Type.IsArray(option));
  const schema = {
    access: needs('READ', 'TOPIC'),
    params: TopicParams,
    querystring: closedObject(Object.fromEntries(scalars)),
    requestBody: { [JSON_TYPE]: all },
    ...described,
  };
  app.post<TopicRoute>(`/queues/:topic/${name}`, { schema }, async (request, reply) => {
    const { service, params, query } = request;
    const body = checkedBody(request, all, badRequest);
    const repeated = Object.keys(body).find((option) => option in query);
    if (repeated !== undefined) throw badRequest(`${repeated} is in both the query and the body`);
    const given = { ...query, ...body };
    const ref = refOf(params.topic, given);
    return handle({ service, ref, options: given as Static<TObject<P>>, reply });
  });
}
