/** The error boundary for a thread's work that belongs to no connection. */
import { ErrorBoundary } from '../observability/error-boundary.js';
import type { Backend } from './backend.js';
import { perThread } from './per-thread.js';

export const tasksOf = perThread((backend: Backend) => new ErrorBoundary(backend));
