#!/usr/bin/env bash
# new_test.sh PROGRAM SOURCE…: makes the applications of tidelock new, types the commands of their
# READMEs, and lints their code. A SOURCE, such as "a clone", selects the row that installs the
# package. Needs the ports of tidelock up, the sources where the READMEs expect them, and Debian's
# pytest, mypy, flake8, tsc and eslint.
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
# shellcheck source=.ci/checks
. "$root/.ci/checks"
PATH=$(dirname "$1"):$PATH
export PIP_NO_INDEX=1 PIP_DISABLE_PIP_VERSION_CHECK=1 npm_config_offline=true
export PYTHONDONTWRITEBYTECODE=1

# typed SOURCE: prints the sh blocks of the README, and the command in the row of a source.
typed() {
	awk -F '`' -v row="| $1" '
		/^```/ { sh = $0 == "```sh"; next }
		sh
		index($0, row) == 1 { print $2 }
	' README.md
}

lint_python() { flake8 --config "$root/transport/sdk/python/.flake8" ./*.py; }

lint_typescript() { # eslint reads no TypeScript
	tsc --noUnusedLocals --noUnusedParameters --target es2019 --outDir lint &&
		NODE_PATH=/usr/share/nodejs eslint --format unix --no-eslintrc \
			--config "$root/transport/sdk/javascript/.eslintrc.json" lint
}

work=$(mktemp -d)
trap '[ ! -d cluster ] || tidelock down >/dev/null; rm -rf "$work"' EXIT
cd "$work"

for language in python typescript; do
	for source in "${@:2}"; do
		cd "$(mktemp -d -p "$work")"
		quietly tidelock new my-shop "--$language"
		cd my-shop
		generated=$(cat client.*)
		output=$(timeout 10m bash -exc "$(typed "$source")" 2>&1 </dev/null) || fail "$output"
		for line in '5 tea in stock' 'sold 2 tea, 3 left' '=* 2 passed in .*\|.* pass 2'; do
			grep -qx "$line" <<<"$output" || fail "the README does not print $line: $output"
		done
		[ "$generated" = "$(cat client.*)" ] || fail "tidelock new and tidelock types differ"
		[ ! -L node_modules/tidelock ] || fail "the README links the package instead of copying it"
		quietly "lint_$language"
		pass "tidelock new --$language, with the package from $source"
	done
done
