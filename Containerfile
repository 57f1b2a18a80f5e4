# The image of the controller and the server; see docs/reference/container.md. make image builds it without a registry. With one:
#   make docs every-agent
#   podman build --format docker -t volant .    # or: docker build -f Containerfile -t volant .
ARG BASE=docker.io/library/debian:trixie-slim
FROM $BASE

# ssh refuses a user ID that has no account. The entry point adds one in the volume, where libnss-extrausers finds it.
# The ID 65534 has the account nobody, so that needs the volume as its home directory.
# Group 0 may write to the volume, because OpenShift runs containers with that group and an arbitrary user ID.
RUN export DEBIAN_FRONTEND=noninteractive \
 && apt-get update -q \
 && apt-get upgrade -qy \
 && apt-get install -qy --no-install-recommends \
      ansible-core ca-certificates git git-lfs libnss-extrausers openssh-client python3-venv rsync tini tzdata \
 && apt-get clean \
 && rm -rf /var/lib/apt/lists/* /var/log/apt/* \
 && groupadd --gid 10001 volant \
 && useradd --uid 10001 --gid 10001 --home-dir /var/lib/volant --no-create-home --no-log-init volant \
 && usermod --home /var/lib/volant nobody \
 && install -d -o 10001 -g 0 -m 770 /var/lib/volant \
 && sed -i '/^passwd:/s/$/ extrausers/' /etc/nsswitch.conf \
 && ln -s /var/lib/volant/.passwd /var/lib/extrausers/passwd \
 && find / -xdev -type f -perm /6000 -exec chmod ug-s {} +

COPY --chmod=755 bin/volant scripts/image/entrypoint.sh /usr/local/bin/
COPY LICENSE copyright* /usr/share/doc/volant/
COPY dist/html /usr/local/share/doc/volant/html

ENV HOME=/var/lib/volant VOLANT_STATE_DIR=/var/lib/volant/server USER=volant LANG=C.UTF-8 PATH=/usr/local/bin:/usr/bin:/usr/sbin
USER 10001:10001
WORKDIR /var/lib/volant
VOLUME /var/lib/volant
EXPOSE 8440
HEALTHCHECK --interval=30s --timeout=15s --start-period=1m CMD ["volant", "serve", "health"]
ENTRYPOINT ["tini", "--", "entrypoint.sh"]
CMD ["serve"]
