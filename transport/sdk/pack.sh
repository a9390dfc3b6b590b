#!/usr/bin/env bash
# pack.sh DIR VERSION: writes the wheel and the npm tarball into a directory, without a network.
# Needs PYTHON (python3).
set -euo pipefail
mkdir -p "$1"
out=$(cd "$1" && pwd) version=${2#v}
cd "$(dirname "$0")"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

mkdir "$work"/{package,python}
cp -R javascript/{LICENSE,README.md,tidelock.*,types} "$work/package"
sed "s/\"version\": \".*\"/\"version\": \"$version\"/" javascript/package.json >"$work/package/package.json"
tar -czf "$out/tidelock-$version.tgz" -C "$work" package

cp -R python/{LICENSE,README.md,tidelock} "$work/python"
sed "s/^VERSION = .*/VERSION = \"$version\"/" python/backend.py >"$work/python/backend.py"
cd "$work/python"
"${PYTHON:-python3}" -c 'import sys, backend; backend.build_wheel(sys.argv[1])' "$out"
