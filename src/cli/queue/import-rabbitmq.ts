/** `lograft import rabbitmq`: sends a definitions file to a node, and prints its report. */
import { createReadStream } from 'node:fs';
import { groupBy } from '../../base/group-by.js';
import { HTTP_BODY_BYTES_MAX } from '../../base/limits.js';
import { printable } from '../../base/printable.js';
import { detectEncoding } from '../../base/text-encoding.js';
import { IMPORT_STATUSES, type ImportReport } from '../../service/definitions/report.js';
import { usage } from '../options.js';
import { EXIT, type Output, table } from '../output.js';
import { QueueApi, type QueueOptions, withQuery } from './queue-api.js';

const EXPORT_HINT = 'create the file with `rabbitmqctl export_definitions definitions.json`';

type Options = QueueOptions & { readonly dryRun?: boolean; readonly vhost?: string };

export async function importRabbitmq(output: Output, options: Options, file: string) {
  const { dryRun, vhost } = options;
  const document = parse(file, await read(file));
  const api = await QueueApi.open(options);
  const path = withQuery('/import/rabbitmq', { dryRun, vhost });
  const work = api.change<ImportReport>('POST', path, document);
  const report = await output.progress(() => `importing ${file}`, work);
  output.result(report, reportText(report));
  return report.items.some(({ status }) => status === 'failed') ? EXIT.failed : EXIT.done;
}

async function read(file: string): Promise<Buffer> {
  const input: AsyncIterable<Buffer> = file === '-' ? process.stdin : createReadStream(file);
  const chunks: Buffer[] = [];
  let bytes = 0;
  try {
    for await (const chunk of input) {
      bytes += chunk.length;
      if (bytes > HTTP_BODY_BYTES_MAX) break;
      chunks.push(chunk);
    }
  } catch (error) {
    throw usage(`cannot read ${file}: ${(error as Error).message}`);
  }
  if (bytes <= HTTP_BODY_BYTES_MAX) return Buffer.concat(chunks);
  throw usage(`${file} is larger than ${HTTP_BODY_BYTES_MAX} bytes`, 'export one vhost at a time');
}

function parse(file: string, bytes: Buffer): object {
  try {
    return JSON.parse(
      new TextDecoder(detectEncoding(bytes)?.encoding, { fatal: true }).decode(bytes),
    );
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw usage(`${file} is not UTF-8 or UTF-16`, EXPORT_HINT);
    // V8 quotes the surrounding text, which may hold a password.
    const reason = error.message.replace(/, (\.\.\.)?".*/s, '');
    throw usage(`${file} is not JSON: ${reason}`, EXPORT_HINT);
  }
}

function reportText({ isDryRun, items }: ImportReport): string {
  const rows = [...groupBy(items, ({ section }) => section)].map(([section, own]) => [
    section,
    ...IMPORT_STATUSES.map((column) =>
      String(own.filter(({ status }) => status === column).length),
    ),
  ]);
  const losses = items.flatMap(({ section, vhost, name, status, notes }) => {
    const subject = `${section} '${name}'${vhost === null ? '' : ` in vhost '${vhost}'`}`;
    const label = status === 'skipped' || status === 'failed' ? status : 'in part';
    return notes.map((note) => printable(`  ${subject} (${label}): ${note}`));
  });
  return [
    table(['SECTION', ...IMPORT_STATUSES.map((column) => column.toUpperCase())], rows),
    ...(losses.length > 0 ? ['\nNot carried over:', ...losses] : []),
    ...(isDryRun ? ['\ndry run: nothing was changed'] : []),
  ].join('\n');
}
