#!/bin/sh
# make.sh PROGRAMS: records switches.lua with the programs of commit 49ae6d1, and of no other.
set -eu
PATH=$(cd "$1" && pwd):$PATH
cd "$(dirname "$0")"
tidelock run switches.lua <calls.jsonl >results.jsonl
