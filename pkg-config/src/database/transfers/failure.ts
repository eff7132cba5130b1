// The FailureCode and FailureMessage of a job.

export class TransferFailure extends Error {
  /** @param code AWS's FailureCode */
  constructor(
    readonly code: string,
    message: string,
  ) {
    super(message);
  }
}

/** S3's message, followed by a hint. */
export function noSuchBucket(name: string): TransferFailure {
  const details =
    'Service: Amazon S3; Status Code: 404; Error Code: NoSuchBucket; Request ID: null; S3 Extended Request ID: null; Proxy: null';
  const hint = `Add the bucket ${name} to the option buckets`;
  return new TransferFailure('S3NoSuchBucket', `The specified bucket does not exist (${details}). ${hint}`);
}

/** Maps any error that ends a job to a code and a message. */
export function failureOf(error: unknown): { code: string; message: string } {
  if (error instanceof TransferFailure) return error;
  const { code, message } = error as Error & { code?: string };
  const isDenied = code === 'EACCES' || code === 'EPERM' || code === 'EROFS';
  return { code: isDenied ? 'S3AccessDenied' : 'InternalServerError', message: message ?? String(error) };
}
