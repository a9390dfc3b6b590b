# The measurements of `make measure WHAT=name`, which runs this file at the root of the module.

PAGE := $(CURDIR)/docs/reference/performance.md
DIR := /var/tmp
CROWD := go run ./cli/internal/lab/crowd
COMPARE := go run -C cli/internal/lab/compare .
OURS := -program '$(CURDIR)/tidelock' -dir '$(DIR)'

.PHONY: $(shell sed -n 's/:.*\#\# .*//p' $(lastword $(MAKEFILE_LIST)))

help: ## this list
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make measure WHAT=%-10s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

# These tables are not in the manual.
table tarantool workers recovery: PAGE := $(CURDIR)/cli/internal/lab/README.md

packages: ## the benchmarks of the Go packages: IN=./... FLAGS=
	go test -vet=off -run '^$$' -bench . -benchmem $(FLAGS) $(or $(IN),./...)

table: ## logic, sessions, HTTP and Redis beside other systems; needs h2load, Redis: FLAGS=
	$(COMPARE) table $(OURS) -docs '$(PAGE)' $(FLAGS)

tarantool: ## a shop beside Tarantool; needs h2load, tarantool: FLAGS=
	$(COMPARE) tarantool $(OURS) -docs '$(PAGE)' $(FLAGS)

etcd: ## the loads of etcd's performance page beside etcd, both with TLS and access control: FLAGS=
	$(COMPARE) etcd $(OURS) -docs '$(PAGE)' $(FLAGS)

clients: $(DIR)/node-pg/usr/share/nodejs/pg ## Python and JavaScript beside PostgreSQL; needs postgresql, python3-psycopg2, python3-asyncpg: FLAGS=
	NODE_PATH='$(<D)' go run ./cli/internal/lab/clients table $(OURS) -docs '$(PAGE)' $(FLAGS)

# Debian's node-pg is only unpacked, because installing it would replace a Node from another source.
$(DIR)/node-pg/usr/share/nodejs/pg:
	mkdir -p '$(DIR)/node-pg' && cd '$(DIR)/node-pg' && \
		apt-get download node-pg node-split2 node-xtend node-readable-stream && \
		for package in *.deb; do dpkg -x "$$package" .; done

workers: ## Python processes with one caller each beside PostgreSQL, also with a delay; needs postgresql, python3-psycopg2: FLAGS=
	go run ./cli/internal/lab/clients workers $(OURS) -docs '$(PAGE)' -laps 5 -lap 700ms -warm-up 700ms $(FLAGS)

features: ## streams, waiting, locks, Redis commands, a queue and idling, each beside a peer; needs Redis, and what clients needs: FLAGS=
	go run ./cli/internal/lab/clients features $(OURS) -docs '$(PAGE)' -lap 1s $(FLAGS)

endurance: ## Python and JavaScript through nginx, while leaders of 512 MiB are killed: CALLS=3000000 LIMIT=1h
	go run ./cli/internal/lab/clients endurance -program '$(CURDIR)/tidelock' -dir '$(DIR)' \
		-calls $(or $(CALLS),3000000) -limit $(or $(LIMIT),1h)

apis: ## HTTP, gRPC, the gateway, TLS and access control; needs h2load: FLAGS=
	$(COMPARE) apis $(OURS) $(FLAGS)

systems: ## every load on etcd, Redis and three Raft libraries: TIME=of each FLAGS=
	$(COMPARE) run -duration $(or $(TIME),1s) -dir '$(DIR)' $(FLAGS)

recovery: ## deaths, snapshots and restarts of those systems: SYSTEMS=with,commas FLAGS=
	$(COMPARE) recover -docs '$(PAGE)' -systems '$(SYSTEMS)' -dir '$(DIR)' $(FLAGS)

rows: ## memory, longest write and restart with ten million rows, beside RELEASE=commit or directory: FLAGS=
	$(COMPARE) rows -after '$(CURDIR)' -before '$(BEFORE)' -dir '$(DIR)' $(FLAGS)

routes: ## fails if a route has less than 0.9 of the rate of a command; needs h2load: PAIRS=7 FLAGS=
	$(COMPARE) routes $(OURS) -pairs $(or $(PAIRS),7) $(FLAGS)

budget: ## where the processor time of a write goes: FLAGS=
	$(COMPARE) budget $(FLAGS)

redis: ## redis-benchmark on three nodes and on Redis: REQUESTS=50000
	@go run ./cli/internal/lab/rediscompare -requests $(or $(REQUESTS),50000) -dir '$(DIR)'

matrix: ## writes a second and p99 on every transport and store: TIME=of each ONLY=regexp, as tcp.wal
	MATRIX=$(or $(TIME),5s) go test -count=1 -vet=off -timeout 20m -v -run 'TestMatrix/$(ONLY)' ./cli/internal/lab/e2e

shards: ## processor time of a write to one of many groups, beside dragonboat: FLAGS=
	$(COMPARE) shards -dir '$(DIR)' $(FLAGS)

fleet: ## the jobs of an operator with 100 and with 1,000 machines on five nodes: FLAGS=
	go run ./cli/internal/lab/fleet $(OURS) -docs '$(PAGE)' $(FLAGS)

crowd: ## peak memory of a node and a gateway whose clients send much and read nothing: APIS= FLAGS=
	$(CROWD) $(if $(APIS),-apis $(APIS)) $(FLAGS)
	$(CROWD) -gateway $(if $(APIS),-apis $(APIS)) $(FLAGS)
