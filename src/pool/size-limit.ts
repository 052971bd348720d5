/** The error with which a decoder stops when its output would exceed the caller's limit. */

export class SizeLimitError extends Error {
  constructor(bytesMax: number) {
    super(`its records take more than ${bytesMax} bytes`);
  }
}
