/** Signs up the addresses on the command line, and prints emails until it is stopped. */
import { createClient } from 'lograft/client';
import { createEmailQueue, signUp, startMailer } from './emails.mjs';

const LOCAL_URLS = [9293, 9294, 9295].map((port) => `http://127.0.0.1:${port}`);

const client = createClient({ urls: process.env.QUEUE_URLS?.split(',') ?? LOCAL_URLS });
await createEmailQueue(client);
for (const address of process.argv.slice(2)) await signUp(client, address);
startMailer(client, ({ to, subject }) => process.stdout.write(`to ${to}: ${subject}\n`));
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => client.close());
