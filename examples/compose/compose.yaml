# Serves DynamoDB's API and the console at http://127.0.0.1:8000. Other services of this file reach it at http://dynamodb:8000.
# Clients sign with the access key, here with the ID app:
#
#   SNOWGLOBE_ACCESS_KEY=app:$SECRET docker compose up --wait
#
# disposable.yaml replaces the volume with a bucket, by --restore-if-empty. That is a preview, and overlapping deployments need a shared store.
services:
  dynamodb:
    build: ../..
    # DynamoDB Local's flags work too: -sharedDb -dbPath /data
    command: ["--data", "/data"]
    # To accept any credentials, as in development, remove this and add --no-access-key to the command.
    environment:
      - SNOWGLOBE_ACCESS_KEY=${SNOWGLOBE_ACCESS_KEY:?set it to ID:SECRET}
    ports:
      - "127.0.0.1:8000:8000"
    volumes:
      - data:/data
    healthcheck:
      test: ["CMD", "node", "-e", "fetch('http://127.0.0.1:8000').then(({ ok }) => process.exit(ok ? 0 : 1))"]
      interval: 5s
      retries: 6

volumes:
  data:
