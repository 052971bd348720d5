/** Maps NSQ's topic names to lograft's. A channel's name is that of its subscription. */

const NAME_LENGTH_MAX = 64;
const EPHEMERAL = '#ephemeral';
/** Topic names cannot contain `#`. */
const STORED_EPHEMERAL = '.__ephemeral';

/** For topics and channels. */
export function isValidName(name: string): boolean {
  return (
    name.length <= NAME_LENGTH_MAX &&
    /^[\w.-]+(#ephemeral)?$/.test(name) &&
    !name.endsWith(STORED_EPHEMERAL)
  );
}

export function isEphemeral(name: string): boolean {
  return name.endsWith(EPHEMERAL);
}

export function topicOf(nsqName: string): string {
  return nsqName.replace(EPHEMERAL, STORED_EPHEMERAL);
}

/** Null if NSQ clients cannot name the topic. */
export function nsqNameOf(topic: string): string | null {
  const name = topic.endsWith(STORED_EPHEMERAL)
    ? topic.slice(0, -STORED_EPHEMERAL.length) + EPHEMERAL
    : topic;
  return isValidName(name) ? name : null;
}
