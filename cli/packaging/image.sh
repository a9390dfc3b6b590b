#!/usr/bin/env bash
# image.sh NAME SOURCE [LDFLAGS]: compiles tidelock in the directory SOURCE, and builds an image of it
# without a registry.
set -euo pipefail

context=$(mktemp -d)
trap 'rm -rf "$context"' EXIT
cp "$(dirname "$0")/../../Dockerfile" "$context"
mkdir -p "$context/cli/packaging"
cp "$(dirname "$0")"/{links.tar,roots.pem} "$context/cli/packaging"
arch=$(docker version --format '{{.Server.Arch}}')
CGO_ENABLED=0 GOOS=linux GOARCH=$arch \
	go build -C "$2" -trimpath -ldflags "${3:--s -w}" -o "$context" ./cli/tidelock
chmod 755 "$context/tidelock"
docker build --quiet --tag "$1" "$context"
