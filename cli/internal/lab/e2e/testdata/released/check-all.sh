#!/bin/bash
# check-all.sh CHECKOUT COMMIT…: runs the checks of these releases with the programs of a checkout, after make, and prints the time of
# each. Exit code 0 if all pass. The checks mostly wait, so JOBS of them (default 3) run at once, each in a network namespace of its own.
# Without user namespaces they run one after the other, and those of 6289869 and e4f414d fail.
HERE=$(cd "$(dirname "$0")" && pwd); CHECKOUT=$1; shift
ISOLATED=yes; unshare -rn ip link set lo up 2> /dev/null || { ISOLATED= JOBS=1; }

# run CHECK prints the output of a check in one piece.
run() {
  local TIMEFORMAT="${1#"$HERE"/}: %1R s, and %1U s + %1S s of processor time" check=("$1" "$CHECKOUT") output code
  [ -z "$ISOLATED" ] || check=(unshare -rn sh -c 'ip link set lo up && exec "$@"' sh "${check[@]}")
  output=$({ time "${check[@]}"; } 2>&1); code=$?
  echo "$output"; [ $code = 0 ]
}
export -f run; export HERE CHECKOUT ISOLATED

for commit; do
  if [ "$commit" = 68d9779 ]; then printf '%s\0' "$HERE/check.sh"; else printf '%s\0' "$HERE/$commit"/check*.sh; fi
done | xargs -0 -r -n 1 -P "${JOBS:-3}" bash -c 'run "$1"' bash
