#!/usr/bin/env bash
# Lints the modules of the page at /ui, and checks the types of those that begin with // @ts-check,
# as every new one must. Debian's eslint reads no newer syntax, so it gets what tsc makes of them.
set -euo pipefail
cd "$(dirname "$0")"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

untyped=' account api charts dom entry events format functions machine machines main members '
untyped+='metrics overview plan script users '
for module in ../../../../transport/api/httpapi/ui/*.js; do
	[[ $untyped = *" $(basename "$module" .js) "* || $(head -1 "$module") = '// @ts-check' ]] ||
		{ echo "$module must begin with // @ts-check" >&2 && exit 1; }
done

tsc --project . --outDir "$work"
cp ../../../../transport/sdk/javascript/.eslintrc.json "$work"
cd "$work"
NODE_PATH=/usr/share/nodejs eslint --format unix --global AbortSignal,TextDecoderStream \
	--rule 'no-unused-vars: [error, {ignoreRestSiblings: true}]' .
