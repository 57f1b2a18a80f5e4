#!/usr/bin/env bash
# archive.sh DIR NAME ARCHIVE: packs an image in Docker's format, as buildah writes it to dir:DIR, into an OCI archive. buildah's own
# conversion would drop the health check. Like the output of docker save, the archive also has manifest.json, which every Docker can load.
set -euo pipefail
name=$2 archive=$3
cd "$1"
mkdir -p oci/blobs/sha256
jq -r '(.config, .layers[]).digest | ltrimstr("sha256:")' manifest.json | sort -u | xargs mv -t oci/blobs/sha256
jq -c --arg name "$name" 'def path: "blobs/" + (.digest | sub(":"; "/"));
  [{Config: (.config | path), RepoTags: [$name], Layers: (.layers | map(path))}]' manifest.json >oci/manifest.json
type=application/vnd.oci.image
jq -c --arg type $type '.mediaType = $type + ".manifest.v1+json" | .config.mediaType = $type + ".config.v1+json"
  | .layers[].mediaType = $type + ".layer.v1.tar+gzip"' manifest.json >oci.json
digest=$(sha256sum oci.json | cut -d ' ' -f 1)
jq -nc --arg type $type --arg name "$name" --arg digest "sha256:$digest" --argjson size "$(stat -c %s oci.json)" '{schemaVersion: 2, manifests: [{
  mediaType: ($type + ".manifest.v1+json"), $digest, $size,
  annotations: {"org.opencontainers.image.ref.name": $name, "io.containerd.image.name": $name}}]}' >oci/index.json
mv oci.json "oci/blobs/sha256/$digest"
echo '{"imageLayoutVersion":"1.0.0"}' >oci/oci-layout
tar -C oci --sort=name --owner=0 --group=0 --numeric-owner -cf "$archive" oci-layout index.json manifest.json blobs
