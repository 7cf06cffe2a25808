# An image that contains only the rotunda binary and a small ffmpeg for podcast feeds. Build it from the repository root:
#
#   docker build -f deploy/container/Dockerfile --build-arg REVISION=$(git rev-parse --short=12 HEAD) -t rotunda .
#
# docs/operate/containers.md explains how to run it.

FROM debian:bookworm-slim AS ffmpeg
RUN apt-get update && apt-get install -y --no-install-recommends dpkg-dev gcc libc6-dev libmp3lame-dev
COPY deploy/container/ffmpeg.sh /
RUN sh /ffmpeg.sh /out

FROM golang:1.27-bookworm AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG REVISION=unknown
RUN CGO_ENABLED=0 go build -trimpath -buildvcs=false \
    -ldflags "-s -w -X main.linkedRevision=${REVISION}" -o /out/usr/bin/rotunda ./cmd/rotunda
# The node's user owns only the mount points of volumes, because a new volume inherits their owner and mode. A tmpfs inherits the mode of /tmp.
RUN mkdir -p /out/etc/rotunda/keys /out/var/lib/rotunda /out/tmp && chmod 0700 /out/etc/rotunda/keys /out/var/lib/rotunda && \
    chown 65532:65532 /out/etc/rotunda/keys /out/var/lib/rotunda && chmod 1777 /out/tmp && \
    mkdir -p /out/etc/ssl/certs /out/usr/share/doc/rotunda && cp /etc/ssl/certs/ca-certificates.crt /out/etc/ssl/certs/ && \
    cp LICENSE NOTICE /out/usr/share/doc/rotunda/

FROM scratch
COPY --from=build /out/ /
COPY --from=ffmpeg /out/ /
USER 65532:65532
# The variable "container" selects the advice for containers in the commands' messages.
ENV HOME=/tmp container=oci
WORKDIR /var/lib/rotunda
EXPOSE 443/tcp 8080/tcp 8081/udp 8081/tcp 7443/udp 7444/tcp 7946/udp 7946/tcp 2379/tcp 2380/tcp 9090/tcp 9091/tcp
VOLUME /var/lib/rotunda
# This checks liveness, not readiness, so that a draining node is not killed.
HEALTHCHECK --interval=10s --timeout=5s --start-period=30s CMD ["/usr/bin/rotunda", "health"]
ENTRYPOINT ["/usr/bin/rotunda"]
CMD ["node", "--config", "/etc/rotunda/node.yaml"]
