#!/usr/bin/env bash
# build.sh DIR: checks the types, and writes the package as npm installs it into a directory.
# Needs tsc and esbuild.
set -euo pipefail
mkdir -p "$1"
out=$(cd "$1" && pwd)
cd "$(dirname "$0")"

tsc --declaration --emitDeclarationOnly --outDir "$out/types"
bundle() { esbuild src/index.ts --bundle --target=es2020 --log-level=warning "$@"; }
bundle --format=esm --outfile="$out/tidelock.mjs"
bundle --format=cjs --outfile="$out/tidelock.cjs"
echo 'export * from "./types/index.js";' | tee "$out/tidelock.d.mts" >"$out/tidelock.d.cts"
cp package.json README.md ../../../LICENSE "$out"
