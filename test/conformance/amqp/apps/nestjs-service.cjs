/**
 * A NestJS microservice on one node and its client on another. Arguments: their URLs.
 * NestJS is found through NODE_PATH. Decorators are applied by hand, so this needs no compiler.
 */
// biome-ignore-all lint/correctness/noUndeclaredDependencies: the test installs these at run time
const { Controller, Module } = require('@nestjs/common');
const { NestFactory } = require('@nestjs/core');
const nest = require('@nestjs/microservices');
const { firstValueFrom, range, Subject, toArray } = require('rxjs');

const events = new Subject();

class Handlers {
  square(n) {
    return n * n;
  }
  count(n) {
    return range(1, n);
  }
  refuse() {
    throw new nest.RpcException('refused');
  }
  created(order) {
    events.next(order);
  }
}
class Service {}

for (const name of ['square', 'count', 'refuse', 'created']) {
  const decorate = name === 'created' ? nest.EventPattern(name) : nest.MessagePattern(name);
  decorate(Handlers.prototype, name, Object.getOwnPropertyDescriptor(Handlers.prototype, name));
}
Controller()(Handlers);
Module({ controllers: [Handlers] })(Service);

function transport(url) {
  return { transport: nest.Transport.RMQ, options: { urls: [url], queue: 'nestjs' } };
}

async function main(clientUrl, serviceUrl) {
  const service = await NestFactory.createMicroservice(Service, transport(serviceUrl));
  await service.listen();
  const client = nest.ClientProxyFactory.create(transport(clientUrl));
  await client.connect();
  const call = (name, input) => firstValueFrom(client.send(name, input).pipe(toArray()));
  const event = firstValueFrom(events);
  client.emit('created', { id: 7 });
  const seen = {
    squares: (await Promise.all([0, 1, 2, 3, 4].map((n) => call('square', n)))).flat(),
    stream: await call('count', 3),
    error: await call('refuse', {}).catch(({ message }) => message),
    event: await event,
  };
  await client.close();
  await service.close();
  console.log(JSON.stringify(seen));
}

void main(...process.argv.slice(2));
