#!/usr/bin/env bash
# build.sh DIR: installs the wheel and the npm tarball that are in DIR, generates the typed clients,
# and compiles the TypeScript into ./build.
set -euo pipefail
packages=$(cd "$1" && pwd)
cd "$(dirname "$0")"

rm -rf build node_modules
npm install --prefix . --no-save --offline --no-audit --loglevel error "$packages"/tidelock-*.tgz
PIP_ROOT_USER_ACTION=ignore python3 -m pip install --quiet --no-index --target build "$packages"/tidelock-*.whl

tidelock types shop.lua --typescript >build/shop.ts
tidelock types shop.lua --python >build/shop.py

tsc --noEmit
esbuild page.ts --bundle --format=esm --outfile=build/page.js --log-level=warning
esbuild mocks.ts --format=cjs --outfile=build/mocks.js --log-level=warning
