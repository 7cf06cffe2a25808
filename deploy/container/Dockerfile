# An image that contains only the rotunda binary and a small ffmpeg for podcast feeds. Build it from the repository root:
#
#   docker build -f deploy/container/Dockerfile --build-arg REVISION=$(git rev-parse --short=12 HEAD) -t rotunda .
#
# Mount the configuration at /etc/rotunda/node.yaml. The node stores its data in the volume /var/lib/rotunda. The node
# advertises its media port to browsers, so publish that port unchanged for UDP and TCP, or use the host's network.
FROM debian:bookworm-slim AS ffmpeg
RUN apt-get update && apt-get install -y --no-install-recommends dpkg-dev gcc libc6-dev libmp3lame-dev
COPY deploy/container/ffmpeg.sh /
RUN sh /ffmpeg.sh /out

FROM golang:1.26-bookworm AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG REVISION=unknown
RUN CGO_ENABLED=0 go build -trimpath -buildvcs=false \
    -ldflags "-s -w -X main.linkedRevision=${REVISION}" -o /out/usr/bin/rotunda ./cmd/rotunda
# The node's user must be able to write to these directories. A new volume inherits its mount point's owner and mode.
RUN mkdir -p /out/etc/rotunda/keys /out/var/lib/rotunda /out/tmp && chmod 0700 /out/etc/rotunda/keys /out/var/lib/rotunda && \
    mkdir -p /out/etc/ssl/certs /out/usr/share/doc/rotunda && cp /etc/ssl/certs/ca-certificates.crt /out/etc/ssl/certs/ && \
    cp LICENSE NOTICE /out/usr/share/doc/rotunda/

FROM scratch
COPY --from=build --chown=65532:65532 /out/ /
COPY --from=ffmpeg /out/ /
USER 65532:65532
ENV HOME=/tmp
EXPOSE 443/tcp 8080/tcp 8081/udp 8081/tcp 7443/udp 7444/tcp 7946/udp 7946/tcp 2379/tcp 2380/tcp 9090/tcp 9091/tcp
VOLUME /var/lib/rotunda
# This checks liveness, not readiness, so that a draining node is not killed.
HEALTHCHECK --interval=10s --timeout=5s --start-period=30s CMD ["/usr/bin/rotunda", "health"]
ENTRYPOINT ["/usr/bin/rotunda"]
CMD ["node", "--config", "/etc/rotunda/node.yaml"]
