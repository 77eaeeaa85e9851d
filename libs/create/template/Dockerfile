# The vendored engine needs a glibc that is at least as new as the one that it was built with.
ARG BASE_IMAGE=node:26-bookworm-slim

FROM ${BASE_IMAGE} AS build
WORKDIR /project
COPY . .
# Skip the embedded engine that developers on macOS install, because this image cannot compile it.
RUN npm pkg delete devDependencies.sqlite3
RUN --mount=type=cache,target=/root/.npm npm ci --no-audit --no-fund
# Fails without an engine for the image's architecture. To choose the architecture, pass --platform to docker build.
RUN npm run bundle

FROM ${BASE_IMAGE}
# Kubernetes can verify runAsNonRoot only for a numeric user. Keep the ID in sync with kubernetes/statefulset.yaml.
RUN apt-get update \
    && apt-get install --yes --no-install-recommends tini \
    && rm -rf /var/lib/apt/lists/* \
    && echo '__name__:x:10001:10001::/var/lib/__name__:/usr/sbin/nologin' >> /etc/passwd \
    && echo '__name__:x:10001:' >> /etc/group \
    && install --directory --owner=10001 --group=10001 --mode=0700 /var/lib/__name__ /etc/__name__
COPY --from=build /project/bundle /opt/__name__
# Fails if this image cannot load the engine, for example because its glibc is too old.
RUN cd /opt/__name__/node_modules \
    && node --input-type=commonjs --eval "require('koffi').load(process.argv[1])" @microcluster/engine-*/lib/libdqlite.so.0

# The state is in a subdirectory, because the root of a volume may be writable by others.
# [::] accepts IPv4 and IPv6, and only IPv4 on a machine without IPv6.
ENV PATH=/opt/__name__/bin:$PATH \
    NODE_ENV=production \
    STATE_DIR=/var/lib/__name__/state \
    HTTP_ADDRESS=[::]:3000 \
    MICROCLUSTER_METRICS=[::]:9464
USER 10001:10001
VOLUME /var/lib/__name__
# The API, the port between members, and the metrics and probes.
EXPOSE 3000 8443 9464

# livez also passes while the member waits for the other founders or for an upgrade.
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s --retries=6 \
    CMD ["node", "--eval", "fetch('http://127.0.0.1:9464/livez').then(({ ok }) => process.exit(ok ? 0 : 1))"]

# tini reaps orphaned processes. It passes SIGTERM only to the daemon, which needs its database process to hand over.
ENTRYPOINT ["/usr/bin/tini", "--"]
CMD ["/opt/__name__/bin/__name__"]
