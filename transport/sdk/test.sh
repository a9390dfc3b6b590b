#!/usr/bin/env bash
# test.sh [COMMIT]: lints both packages, packs them, installs them without a network, and runs their
# tests on nodes of this version, and through a rolling upgrade from a released one. TIDELOCK_OLD
# may name a directory with the programs of that version; RUN selects tests. Without COMMIT, it ends
# before the tests.
set -euo pipefail
cd "$(dirname "$0")"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export PYTHON=${PYTHON:-/usr/bin/python3} CGO_ENABLED=0
# Each run of Python and of mypy reuses what earlier ones have compiled, outside the source.
export PYTHONPYCACHEPREFIX=$work/pycache MYPY_CACHE_DIR=$work/mypy
unset PYTHONDONTWRITEBYTECODE

# programs SOURCE DIR: builds the binary of a source, with the links that the tests call.
programs() {
	go build -C "$1" -buildvcs=false -o "$2/" ./cli/tidelock
	ln -s tidelock "$2/raft-node"
	ln -s tidelock "$2/raft-client"
}

echo "flake8, mypy"
(cd python && flake8 && mypy backend.py tidelock tests)

echo "tsc, eslint" # which reads no TypeScript, so it gets what tsc makes of it
tsc --project javascript --target es2019 --outDir "$work/lint"
cp javascript/.eslintrc.json javascript/test/*.mjs "$work/lint"
# Only Debian's own Node looks for the modules of Debian's eslint.
(cd "$work/lint" && NODE_PATH=/usr/share/nodejs eslint --format unix --ext .js,.mjs .)

echo "the compiled files are those of the source"
javascript/build.sh "$work/built"
diff -rq -x '.*' -x src -x test -x build.sh -x tsconfig.json javascript "$work/built" || {
	echo "run transport/sdk/javascript/build.sh with Debian's tsc and esbuild, and commit its files" >&2
	exit 1
}

echo "pack, install"
./pack.sh "$work" 1.2.3-rc1
"$PYTHON" -m pip install --quiet --no-index --disable-pip-version-check --root-user-action ignore \
	--target "$work/site" "$work"/tidelock-1.2.3rc1-py3-none-any.whl
test -f "$work/site/tidelock/py.typed"
cp python/tests/*.py javascript/test/* "$work"
(
	cd "$work"
	echo '{}' >package.json
	npm install --offline --silent --no-audit --cache npm ./tidelock-1.2.3-rc1.tgz
	for kind in mts cts; do cp types.ts types.$kind && cp testing.ts testing.$kind; done
	check=(tsc --noEmit --strict --skipDefaultLibCheck --target es2020)
	"${check[@]}" --module node16 {types,testing}.{mts,cts}
	"${check[@]}" --moduleResolution node testing.ts
	for platform in browser node; do
		esbuild types.ts --bundle --platform=$platform --log-level=warning --outfile=bundle.js \
			--external:react
	done
)

echo "the callers of make measure"
cp -r ../../cli/internal/lab/clients/callers python/.flake8 "$work"
cp ../../cli/internal/lab/fleet/follow.py "$work/callers"
(
	cd "$work"
	flake8 callers
	PYTHONPATH=site mypy --strict --python-version 3.8 callers/*.py
	tsc --strict --skipDefaultLibCheck --target es2019 --lib es2020,dom --moduleResolution node \
		--outDir lint/callers callers/*.ts
	NODE_PATH=/usr/share/nodejs eslint --format unix lint/callers
)

echo "examples/queue"
mkdir "$work/queue"
cp ../../examples/queue/worker.* "$work/queue"
(
	cd "$work"
	flake8 queue
	PYTHONPATH=site mypy --strict --python-version 3.8 queue/worker.py
	tsc --strict --skipDefaultLibCheck --target es2020 --module node16 --outDir lint/queue queue/worker.mts
	NODE_PATH=/usr/share/nodejs eslint --format unix --ext .mjs lint/queue
)

echo "examples/shop, and the load of make soak"
mkdir "$work/shop"
cp ../../examples/shop/*.* ../../cli/internal/lab/soak/load/* "$work/shop"
programs ../.. "$work/bin"
(
	cd "$work/shop"
	PATH=$work/bin:$PATH ./build.sh "$work"
	flake8 --config ../.flake8 worker.py
	PYTHONPATH=build mypy --strict --python-version 3.8 worker.py build/shop.py
	esbuild ledger_test.ts --bundle --platform=node --log-level=warning | node
	tsc --target es2019 --outDir ../lint/shop
	cd ..
	NODE_PATH=/usr/share/nodejs eslint --format unix lint/shop
)

[ $# != 0 ] || exit 0

echo "tidelock.testing and tidelock/testing"
cp -r testdata/testing "$work"
(
	cd "$work"
	export PATH=$work/bin:$PATH
	PYTHONPATH=site timeout 10m "$PYTHON" test_testing.py
	timeout 10m node testing.test.mjs
)

cd ../..
if [ -z "${TIDELOCK_OLD:-}" ]; then
	echo "build $1"
	export TIDELOCK_OLD=$work/old
	mkdir "$work/source"
	flags=$(.ci/released "$1" "$work/source")
	GOFLAGS=$flags programs "$work/source" "$TIDELOCK_OLD"
fi
export TIDELOCK_SDK=$work E2E_PROGRAMS=$work/bin
go test -count=1 -vet=off -timeout 60m -tags sdk -run "^TestSDK${RUN:-}" \
	./cli/internal/lab/e2e ./cli/internal/cmd/types
