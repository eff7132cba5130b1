// A certificate authority of a test's own, and its certificate for a server on loopback.

import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

const CONFIG = `[req]
distinguished_name = name
[name]
[ca]
basicConstraints = critical, CA:true
[server]
subjectAltName = DNS:localhost, IP:127.0.0.1
`;
const REQUEST = 'req -config config -newkey ec -pkeyopt ec_paramgen_curve:P-256 -pkeyopt ec_param_enc:named_curve -nodes';

/** Returns `{ ca, cert, key }` in PEM. Deno rejects a certificate that is its own authority. */
export async function createCertificates() {
  const cwd = await mkdtemp(join(tmpdir(), 'snowglobe-certificates-'));
  try {
    await writeFile(join(cwd, 'config'), CONFIG);
    for (const command of [
      `${REQUEST} -x509 -extensions ca -subj /CN=authority -keyout ca-key -out ca`,
      `${REQUEST} -subj /CN=localhost -keyout key -out request`,
      'x509 -req -sha256 -in request -CA ca -CAkey ca-key -set_serial 1 -extfile config -extensions server -out cert',
    ])
      await promisify(execFile)('openssl', command.split(' '), { cwd });
    const [ca, cert, key] = await Promise.all(['ca', 'cert', 'key'].map((file) => readFile(join(cwd, file), 'utf8')));
    return { ca, cert, key };
  } finally {
    await rm(cwd, { recursive: true });
  }
}
