#!/usr/bin/env bash
# pack.sh DIR VERSION: writes the wheel and the npm tarball into a directory, without a network.
# Needs pip, setuptools and wheel for PYTHON (/usr/bin/python3), and tsc and esbuild.
set -euo pipefail
mkdir -p "$1"
out=$(cd "$1" && pwd) version=${2#v}
cd "$(dirname "$0")"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

javascript/build.sh "$work/package"
sed "s/\"0\.0\.0\"/\"$version\"/" javascript/package.json >"$work/package/package.json"
tar -czf "$out/tidelock-$version.tgz" -C "$work" package

# Python knows only some names of pre-releases (PEP 440); another one becomes a local label.
[[ $version =~ ^[0-9.]+(-(alpha|beta|rc|dev)\.?[0-9]*)?$ ]] || version=${version/-/.dev0+}
mkdir -p "$work/python/tidelock"
cp python/tidelock/{*.py,py.typed} "$work/python/tidelock"
cp python/README.md ../../LICENSE "$work/python"
sed "s/\"0\.0\.0\".*/\"$version\"/" python/pyproject.toml >"$work/python/pyproject.toml"
"${PYTHON:-/usr/bin/python3}" -m pip wheel --quiet --no-index --no-deps --no-build-isolation --no-cache-dir \
	--disable-pip-version-check --wheel-dir "$out" "$work/python"
