#!/bin/bash
# check-ledger.sh PROGRAMS: gives every machine of 0.9 a first ledger. Exit code 0 if each gets one with the right rows, or is told how.
. "$(dirname "$0")/lib.sh"; B=$(cd "$1" && pwd) || exit 1
cd "$D"; tar -xJf "$HERE/cluster.tar.xz" --no-same-owner || bad tar
export RAFT_TOKEN=$(cat secrets/root); issuer

# list FILE VERSION MIGRATIONS writes a version that counts in cents.
list() { sed "s/UNIT = 1/UNIT = 100/; s|version = 1,|version = $2, migrations = { $3 },|" v1.lua >"$1"; }
# told MACHINE TEXT COMMAND… fails unless the command is refused with the text, and changes no row.
told() {
  local before; before=$(on "$1" query summary)
  ! on "$1" "${@:3}" >said 2>&1 && sed 's/\\"/"/g' said | grep -qF -- "$2" || bad "$1 is not told '$2': $(cat said)"
  [ "$(on "$1" query summary)" = "$before" ] || bad "a refusal has changed $1"
}
pushed() { on "$1" script push "${@:2}" --wait >said 2>&1 || bad "$1 does not take $2: $(cat said)"; }
# ledgers prints the language, the migrations and the rows of every machine.
ledgers() {
  for machine in $MACHINES; do
    echo "$machine $(on "$machine" script show --output json | jq -r '[.language, .migrations[].name] | join(" ")')"
  done | sed -E 's/^(default 13) .+/\1 …/'
  answers
}

cents='convert = { credit = function(row) row.amount = row.amount * 100 return row end },'
cents+=' revert = { credit = function(row) row.amount = row.amount / 100 return row end }'
currency='convert = { credit = function(row) row.currency = "EUR" return row end }, rollback = false'
list start.lua 4 '{ name = "start", since = 3 }'
list all.lua 4 "{ name = 'start', since = 1 }, { name = 'cents', since = 2, $cents }, { name = 'currency', since = 3, $currency }"
list midway.lua 3 "{ name = 'start', since = 2 }, { name = 'cents', $cents }"
sed 's/version = 3/version = 4/' v3.lua >old.lua

node 1; node 2; node 3; for machine in ${MACHINES#default}; do eventually on "$machine" query summary || bad "$machine does not serve"; done
told reversed 'cluster upgrade' script push all.lua
is_raised() { t cluster upgrade && [ "$(levels)" = '[10]' ]; }
eventually is_raised || bad "cluster upgrade"

told plain '{ name = "start", since = 3 }' script push old.lua
told plain 'now belong to a migration' script upgrade
told reversed 'begin the list with { name = "start", since = 1 }' script push start.lua
told stayed 'push with --assume' script push all.lua

pushed default kv; pushed midway midway.lua; pushed stayed all.lua --assume cents
for machine in plain accepted reversed; do pushed $machine all.lua; done
t script push all.lua --on-machine 'tenant-*' --observe 100ms >said 2>&1 || bad "the tenants: $(cat said)"

# 0.9 has run migrate twice on ann in accepted, and has left the euros of bob beside cents in stayed. A ledger believes its author.
cat >wanted <<'END'
default 13 …
plain 13 start cents currency
stayed 13 start cents currency
accepted 13 start cents currency
reversed 13 start cents currency
midway 13 start cents
tenant-template 13 start cents currency
tenant-new 13 start cents currency
tenant-behind 13 start cents currency
default hello 2
plain [100,2,{"amount":3000,"currency":"EUR"},{"amount":700}]
stayed [100,2,{"amount":3000,"currency":"EUR"},{"amount":7,"currency":"EUR"}]
accepted [100,2,{"amount":300000},{"amount":700}]
reversed [100,2,{"amount":3000,"currency":"EUR"},{"amount":700,"currency":"EUR"}]
midway {"1":100,"2":100001,"3":{"amount":3000,"currency":"EUR"},"5":{"amount":100,"currency":"EUR"}}
tenant-template [100,0]
tenant-new {"1":100,"2":1,"4":{"amount":700,"currency":"EUR"}}
tenant-behind [100,1,{"amount":3000,"currency":"EUR"}]
END
same wanted "the first ledgers" ledgers
stop KILL 1 2 3; node 1; node 2; node 3; for machine in ${MACHINES#default}; do eventually on "$machine" query summary || bad "$machine does not serve"; done
same wanted "the first ledgers after a restart" ledgers
echo "OK every machine of 0.9 has a first ledger"
