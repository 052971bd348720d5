/** Emails for new users, as background jobs. */

export function createEmailQueue(client) {
  return client.createQueue('emails', {
    configs: { 'retry.delays': '1m,10m', 'delivery.limit': 3, 'dead.letter.topic': 'emails-dead' },
  });
}

/** Because of the ids, a signup that is repeated within five minutes sends nothing twice. */
export function signUp(client, to) {
  return client.sendMany('emails', [
    { value: { to, subject: 'Welcome' }, id: `welcome:${to}`, priority: 1 },
    { value: { to, subject: 'Tips' }, id: `tips:${to}`, delay: '30m' },
  ]);
}

export function startMailer(client, sendEmail, onError) {
  const handle = async (job) => {
    if (job.value.to.includes('@')) await sendEmail(job.value);
    else job.reject('invalid address');
  };
  return client.work('emails', handle, { concurrency: 8, onError });
}
