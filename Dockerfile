# An image of `snowglobe serve`: see docs/guide/server.md.
#
#   docker build -t snowglobe .                                 builds from source
#   docker build -t snowglobe --build-context package=pkg .     uses the package that `npm run build` has written

FROM node:26-bookworm-slim AS runtime

FROM rust:1.100-bookworm AS build
COPY --from=runtime /usr/local /usr/local
WORKDIR /source
COPY . .
RUN npm run build

FROM scratch AS package
COPY --from=build /source/pkg /

FROM runtime AS sdk
WORKDIR /sdk
COPY docker .
RUN npm ci --ignore-scripts

FROM runtime
COPY --from=package / /opt/snowglobe
# For role credentials. The command looks for the AWS SDK in its working directory and above.
COPY --from=sdk /sdk/node_modules /node_modules
RUN chmod +x /opt/snowglobe/dist/cli.js && ln -s /opt/snowglobe/dist/cli.js /usr/local/bin/snowglobe
# A new named volume inherits the owner of its mount point.
RUN mkdir /data && chown node /data
USER node
WORKDIR /home/node
EXPOSE 8000
ENTRYPOINT ["snowglobe", "serve", "--host", "0.0.0.0"]
