# The image of Tidelock: one static binary under its three names, and root certificates. It needs no registry.
# docs/operate/containers.md describes it. Keep it compatible with the classic builder.
#
#   make build && docker build -t tidelock .    on Linux
#   make docker                                 on any system

FROM scratch AS empty
WORKDIR /empty

FROM scratch
COPY --from=empty --chown=65532:65532 /empty /data
COPY --from=empty --chown=65532:65532 /empty /tmp
COPY --chown=65532:65532 cli/packaging/roots.pem /etc/ssl/certs/ca-certificates.crt
USER 65532:65532
ENV RAFT_BIND=0.0.0.0
# With this, a node or gateway tells the health check its address and its certificate.
ENV TIDELOCK_CONTAINER=1
VOLUME /data
# A node that waits for init is not ready. Docker and Compose only report that. Swarm replaces such a
# container, so give it the check "tidelock ready --container --live".
HEALTHCHECK --interval=5s --timeout=10s --start-period=1m CMD ["tidelock", "ready", "--container"]
ENTRYPOINT ["tidelock"]
CMD ["node"]
COPY tidelock /usr/bin/
# The symbolic links raft-node and raft-client. They are in an archive, because the image has no ln,
# and a clone on Windows has no links.
ADD cli/packaging/links.tar /usr/bin/
# This fails for a binary of another system, and for one that only its owner may run.
RUN ["tidelock", "version"]
