# A server without a volume: a new container restores the database from its bucket. See docs/preview/disposable-server.md.
# This is a preview. A second container exits while the first runs: rolling deployments need a shared store.
#
#   export SNOWGLOBE_ACCESS_KEY=app:$SECRET ARCHIVE=s3://my-backups/shop
#   docker compose -f disposable.yaml run --rm dynamodb --data /data --archive $ARCHIVE   # once, to create the database; then press Ctrl+C
#   docker compose -f disposable.yaml up --wait
services:
  dynamodb:
    build: ../..
    command: ["--data", "/data", "--archive", "${ARCHIVE:?set it to s3://BUCKET/PREFIX}", "--restore-if-empty"]
    environment:
      - SNOWGLOBE_ACCESS_KEY=${SNOWGLOBE_ACCESS_KEY:?set it to ID:SECRET}
      # Passed on from your shell, if they are set.
      - AWS_REGION
      - AWS_ACCESS_KEY_ID
      - AWS_SECRET_ACCESS_KEY
      - AWS_SESSION_TOKEN
      - AWS_ENDPOINT_URL_S3
      - SNOWGLOBE_ENCRYPTION_KEY
    ports:
      - "127.0.0.1:8000:8000"
    restart: unless-stopped
    # Lets SIGTERM interrupt a restore.
    init: true
    # Leaves time for the last upload.
    stop_grace_period: 30s
    healthcheck:
      test: ["CMD", "node", "-e", "fetch('http://127.0.0.1:8000/ready').then(({ ok }) => process.exit(ok ? 0 : 1))"]
      interval: 5s
      retries: 6
      # The port is closed during the restore.
      start_period: 10m
