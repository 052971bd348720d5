/** PUB, DPUB and MPUB. They are confirmed once a quorum has the messages. */
import type { SendOutcome } from '../../service/queues/queue-types.js';
import type { ShardService } from '../../service/service.js';
import { OK, splitMessages } from './codec.js';
import { type Command, parseCount } from './command-parser.js';
import { DELAY_MS_MAX } from './limits.js';
import { isValidName, topicOf } from './names.js';
import { commandFailure, invalid, NsqError } from './nsq-error.js';
import { messageOf } from './topics.js';

/** Checks the command line. Throws NsqError. */
export function checkPublish({ name, params }: Command): void {
  if (params.length < (name === 'DPUB' ? 2 : 1)) {
    throw invalid(`${name} insufficient number of parameters`);
  }
  const [topic = '', delay = ''] = params;
  checkName(name, 'topic', topic);
  if (name === 'DPUB' && parseCount(delay, name, 'timeout') > DELAY_MS_MAX) {
    throw invalid(`DPUB timeout ${delay} out of range 0-${DELAY_MS_MAX}`);
  }
}

/** Throws NsqError. */
export function checkName(command: string, kind: 'topic' | 'channel', name: string): void {
  if (isValidName(name)) return;
  const message = `${command} ${kind} name ${JSON.stringify(name)} is not valid`;
  throw new NsqError(`E_BAD_${kind.toUpperCase()}`, message);
}

/** Never throws. */
export function publish(
  service: ShardService,
  { name, params, body }: Command,
  done: (response: Buffer | NsqError) => void,
): void {
  const topic = topicOf(params[0] as string);
  const respond = (outcome: SendOutcome | undefined) => {
    if (!outcome?.error) return done(OK);
    const isDenied = outcome.error === 'TOPIC_AUTHORIZATION_FAILED';
    const message = `${name} failed ${outcome.message ?? outcome.error}`;
    done(new NsqError(isDenied ? 'E_UNAUTHORIZED' : `E_${name}_FAILED`, message));
  };
  if (name !== 'MPUB') {
    service.sendMessage(topic, messageOf(body, name === 'DPUB' ? Number(params[1]) : 0), respond);
    return;
  }
  service.boundary.watch(
    sendBatch(service, topic, body).then(
      (outcomes) => respond(outcomes.find(({ error }) => error !== null)),
      (error) => done(commandFailure(name, error)),
    ),
  );
}

async function sendBatch(service: ShardService, topic: string, body: Buffer) {
  const messages = splitMessages(body).map((each) => messageOf(each));
  return service.queues.send(topic, messages);
}
