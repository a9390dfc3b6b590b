#!/bin/sh
# make.sh PROGRAMS: records switches.lua with the programs of release 0.9.0, and of no other.
set -eu
PATH=$(cd "$1" && pwd):$PATH
cd "$(dirname "$0")"
tidelock version | grep -q 0.9.0

tidelock run switches.lua <calls.jsonl >results.jsonl
