// Paragraphs that the help of several commands ends with. The generated reference has each once, under its title.

export const directoryTopic = `Database directories:
  - 'console', 'export', 'status', 'verify', 'salvage --to' and 'serve --read-only' work while another
    process has --data open. If that process uses followers, so do 'import' and 'serve --followers'.
  - The default --name is 'snowglobe'. If that database does not exist, 'console', 'export', 'import',
    'status', 'verify' and 'salvage' use the only one, or list all. Those that write print its name first.
`;

export const endpointTopic = `Remote endpoints:
  - An endpoint is a URL, or 'aws'. It defaults to AWS_ENDPOINT_URL_DYNAMODB, then AWS_ENDPOINT_URL.
  - Credentials come from the environment.
`;

export const accessTopic = `Access keys:
  - Other users can see --access-key in the process list. In production, omit it and set SNOWGLOBE_ACCESS_KEY
    to 'ID:SECRET'. Commas or line breaks separate several keys, and an empty variable is an error.
  - 'serve' accepts all of the keys. The other commands sign with the first instead of AWS's credentials,
    except for AWS's own endpoints and 'copy --from'.
`;

export const encryptionTopic = `Encryption keys:
  - Keys come from --key-file, or else from SNOWGLOBE_ENCRYPTION_KEY. No option takes the key itself,
    because other users can see arguments.
  - A key is 32 bytes in hexadecimal or base64, as from 'openssl rand -hex 32'. A file of exactly 32 bytes
    is the key itself. Other files may be UTF-8 or UTF-16.
  - Line breaks or commas separate several keys, with the current one first. '#' starts a comment.
  - An empty file or variable is an error. The variable is ignored for a database in memory or at an endpoint.
  - 'serve', 'import' and 'copy' encrypt an unencrypted database, and rotate its key. 'console', 'export',
    'status', 'verify', 'salvage' and an 'import' that follows another process do neither.
`;

export const archiveTopic = `Archive locations:
  - --archive is a directory, a 'file:' URL, s3://BUCKET or s3://BUCKET/PREFIX.
  - S3 credentials come from AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN. For AWS_PROFILE
    or a role, install '@aws-sdk/client-dynamodb' in the working directory; the Docker image has it.
    An EC2 instance's role is used only for AWS's own endpoints.
  - AWS_REGION or AWS_DEFAULT_REGION is the bucket's region. Outside AWS, the default is us-east-1.
  - AWS_ENDPOINT_URL_S3 or AWS_ENDPOINT_URL selects an S3-compatible store. Omit the bucket's name,
    as in https://ACCOUNT.r2.cloudflarestorage.com.
`;
