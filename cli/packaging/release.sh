#!/usr/bin/env bash
# release.sh DIR OS/ARCH…: builds an archive for each target, packages for Linux, the wheel and the
# npm tarball, and their checksums. make release calls it, and sets VERSION, LDFLAGS and NFPM.
# MAINTAINER names the packages' maintainer.
set -euo pipefail
umask 022

for target in "${@:2}"; do
	[[ $target =~ ^(linux|darwin|windows)/(amd64|arm64)$ ]] || {
		echo "a target is linux, darwin or windows, with /amd64 or /arm64; got $target" >&2
		exit 64
	}
done
mkdir -p "$1"
dist=$(cd "$1" && pwd)
cd "$(dirname "$0")/../.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# build DIR PACKAGE…
build() { CGO_ENABLED=0 go build -trimpath -ldflags "$LDFLAGS" -o "$1/" "${@:2}"; }

[[ $VERSION =~ ^v?[0-9]+\.[0-9]+\.[0-9]+(-[[:alnum:].]+)?$ ]] || {
	echo "a version has the form 1.2.0 or 1.2.0-rc1; got $VERSION" >&2
	exit 64
}
PACKAGE_VERSION=$(sed 's/^v//; s/-/~/' <<<"$VERSION") # dpkg and rpm order 1.2.0~rc1 before 1.2.0
export PACKAGE_VERSION MAINTAINER=${MAINTAINER:-Tidelock}

common=$work/common
mkdir -p "$common/completion" "$work/out"
transport/sdk/pack.sh "$common/clients" "$VERSION"
cp "$common"/clients/* "$work/out"
cp -R LICENSE README.md docs cli/packaging/tidelock.{ini,service} "$common"
cp transport/api/apipb/api.proto "$common"
tar -c --exclude={build,cluster,data,node_modules,provider,'*.log'} examples | tar -x -C "$common" # without files of trial runs
build "$work" ./cli/tidelock
"$work/tidelock" man "$common/man" >/dev/null
gzip -9n "$common"/man/*
for shell in bash zsh fish; do
	"$work/tidelock" completion $shell >"$common/completion/tidelock.$shell"
done

for target in "${@:2}"; do
	os=${target%/*} arch=${target#*/}
	name=tidelock_${PACKAGE_VERSION}_${os}_$arch
	echo "$name"
	cp -R "$common" "$work/$name"
	if [ "$os" = windows ]; then # a zip file has no links
		GOOS=$os GOARCH=$arch build "$work/$name" ./cli/{tidelock,raft-node,raft-client}
		(cd "$work" && zip -qr "out/$name.zip" "$name")
	else
		GOOS=$os GOARCH=$arch build "$work/$name" ./cli/tidelock
		# Unlike a symbolic link, a hard link still works after it is moved to another directory.
		# The links come last in the archive, so that tidelock can be unpacked without them.
		mkdir -p "$work/links/$name"
		ln "$work/$name/tidelock" "$work/links/$name/raft-node"
		ln "$work/$name/tidelock" "$work/links/$name/raft-client"
		tar -czf "$work/out/$name.tar.gz" -C "$work" "$name" \
			-C "$work/links" "$name"/{raft-node,raft-client}
	fi
	if [ "$os" = linux ]; then
		for format in deb rpm; do
			ARCH=$arch FILES=$work/$name go run "$NFPM" package --config cli/packaging/nfpm.yaml \
				--packager $format --target "$work/out" >/dev/null
		done
	fi
	rm -rf "${work:?}/$name" "$work/links"
done

(cd "$work/out" && sha256sum -- * >"$dist/SHA256SUMS")
mv "$work"/out/* "$dist"
