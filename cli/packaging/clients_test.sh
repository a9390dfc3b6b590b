#!/usr/bin/env bash
# clients_test.sh DOCS PROGRAM SOURCE…: types the commands with which the pages for Python and
# JavaScript install their packages, each in a new project. The package must have the version of the
# program, and complete a call. A SOURCE, such as "a clone", selects rows of the pages' tables.
# Needs the port 8101, and the sources where the pages expect them.
set -euo pipefail
# shellcheck source=.ci/checks
. "$(dirname "$0")/../../.ci/checks"
docs=$1 program=$2
version=$("$program" version | awk 'NR == 1 { print $2 }')
export PIP_NO_INDEX=1 PIP_DISABLE_PIP_VERSION_CHECK=1 npm_config_offline=true

# Each of these two runs a command, and prints the version of the package and the result of a call.
try_python() {
	quietly python3 -m venv venv
	PATH=$PWD/venv/bin:$PATH quietly bash -ec "$1"
	venv/bin/python - <<-'END'
		import importlib.metadata, os, pathlib, tidelock
		assert pathlib.Path(tidelock.__file__).with_name("py.typed").exists()
		count = tidelock.Client(["http://127.0.0.1:8101"]).call("incr", [os.getcwd()])
		print(importlib.metadata.version("tidelock"), count)
	END
}

try_javascript() {
	echo '{}' >package.json
	quietly bash -ec "$1; npm ci; npm install"
	[ ! -L node_modules/tidelock ] || fail "$1 makes a link, from which React is not found"
	node <<-'END'
		require("fs").accessSync("node_modules/tidelock/types/index.d.ts");
		require("tidelock");
		import("tidelock").then(async ({ Client }) => {
		  const count = await new Client("http://127.0.0.1:8101").call("incr", [process.cwd()]);
		  console.log(`${require("tidelock/package.json").version} ${count}`);
		});
	END
}

work=$(mktemp -d)
"$program" node --id 1 --data "$work/node" --disk-reserve 8MiB 2>"$work/log" &
trap 'kill $!; wait; rm -rf "$work"' EXIT
eventually "$program" ready 127.0.0.1:8101

for language in python javascript; do
	for source in "${@:3}"; do
		[ "$language $source" != 'javascript a git URL' ] || continue # npm takes no subdirectory
		commands=$(sed -n "s/^| ${source}[^|]*| \`\(.*\)\` |\$/\1/p" "$docs/clients/$language.md")
		[ -n "$commands" ] || fail "$language.md has no command for $source"
		while read -r command; do
			cd "$(mktemp -d -p "$work")"
			prints "^$version 1\$" "try_$language" "$command" </dev/null
			pass "$command: version $version, and one call"
		done <<<"$commands"
	done
done
