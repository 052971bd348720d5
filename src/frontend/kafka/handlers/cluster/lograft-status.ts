/** LograftStatus and LograftAdmin: node status and admin commands for the CLI, as JSON. */
import { LograftError } from '../../../../base/errors.js';
import type { lograftAdminApi } from '../../../../protocol/kafka/messages/lograft-admin.js';
import type { lograftStatusApi } from '../../../../protocol/kafka/messages/lograft-status.js';
import { kafkaCode } from '../error-code.js';
import type { Handler } from '../../handler.js';
import { AccessDenied } from '../../../../service/access/access.js';

export const lograftStatus: Handler<typeof lograftStatusApi> = (context, _r, _info, respond) => {
  context.boundary.watch(
    context.status().then(
      (json) => respond({ errorCode: kafkaCode('NONE'), json }),
      (error: unknown) => respond(failure(error)),
    ),
  );
};

export const lograftAdmin: Handler<typeof lograftAdminApi> = (context, request, _info, respond) => {
  const { command } = request;
  if (!isCommand(command)) {
    respond(failure(new LograftError('INVALID_REQUEST', 'expected a JSON object with an op')));
    return;
  }
  context.boundary.watch(
    context.admin(command).then(
      (json) => respond({ errorCode: kafkaCode('NONE'), json }),
      (error: unknown) => respond(failure(error)),
    ),
  );
};

/** Validates the command here, because the code that executes it assumes this shape. */
function isCommand(text: string): boolean {
  try {
    const command = JSON.parse(text) as Record<string, unknown> | null;
    const isWhole = (value: unknown): boolean => value === undefined || Number.isSafeInteger(value);
    return (
      typeof command?.['op'] === 'string' && isWhole(command['partition']) && isWhole(command['to'])
    );
  } catch (error) {
    if (error instanceof SyntaxError) return false;
    throw error;
  }
}

function failure(error: unknown): { errorCode: number; json: string } {
  if (!(error instanceof LograftError)) throw error;
  return {
    errorCode: kafkaCode(error instanceof AccessDenied ? error.error : 'INVALID_REQUEST'),
    json: JSON.stringify({ code: error.code, message: error.message, hint: error.hint ?? null }),
  };
}
