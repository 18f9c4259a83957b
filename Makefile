# make            print the verbs
# make run        a three-node cluster in network namespaces, and a client that gets a lease from it (root)
# make check      what to run while working: format, lint, unit tests without the race detector
# make test       all unit tests, a sample of the simulator, and a real cluster that loses its leader (root)
# make verify     all other checks: race detector, linter, lab, chaos, planted bugs, fuzz inputs, Terraform, manifests (root)
# make build      bin/port67d, bin/dhcpctl and its manual pages in build/man
# make install    copies them and the documentation below PREFIX, by default /usr/local (root)
# make lint       golangci-lint; changes nothing
# make alerts     the alert rules for Prometheus, by its own tool
# make format     gofmt
# make lab        only the tests with real clients and processes in network namespaces; some: make lab LAB=TestClients (root)
# make race       only the unit tests under the race detector
# make fuzz       every fuzz target for a minute each, or so long: make fuzz TIME=10m; one: make fuzz FUZZ=logcodec
# make inputs     every fuzz target with changed inputs, the same each time; others: make inputs SEED=67
# make corpora    keeps what fuzzing has found worth trying, for the next run anywhere
# make sim        seeded worlds with faults: make sim SEEDS=100000 FROM=1
# make chaos      faults of every kind on real processes, and a judge: make chaos TIME=10m SEED=67 (root)
# make bench      perfdhcp against this cluster, Kea, a Kea pair and ISC dhcpd; writes docs/performance.md (root)
# make stages     what each stage of an exchange costs a processor, and what it cost in the last release
# make conformance  the same packets to this server, Kea, dhcpd and dnsmasq; writes docs/conformance.md (root)
# make mutants    plants bugs, one at a time, and wants the simulator to notice each
# make golden     keeps what this release writes, to be read for ever: make golden RELEASE=1.2.3
# make release    checks that all is there for a release, and sets its tag: make release RELEASE=1.2.3; pushes nothing
# make packages   .deb and .rpm in build/packages: make packages RELEASE=1.2.3
# make image      a container's image there, without a container engine: make image RELEASE=1.2.3
# make terraform  the provider for Terraform and OpenTofu, below PLUGINS, by default in the home folder: make terraform RELEASE=1.2.3
# make manifests  reads those for Kubernetes, Compose and Ansible as these do
# make vulnerabilities  what the programs call and is known to be vulnerable; asks vuln.go.dev, or DB=file:///FOLDER
# make proto      generated Go from proto/
# make docs       generated documentation
# make clauses    where code and tests cite which clause of an RFC, in build/clauses.md
# make clean      what the other verbs made

SHELL := /bin/bash -o pipefail
# sudo forgets where Go was installed.
export PATH := $(PATH):/usr/local/go/bin
GO    ?= go
# LAB selects tests of the lab: make lab LAB=TestClients. JOBS limits how many of them run at the same time.
LAB   ?= .
TIME  ?= 1m
FUZZ  ?= .

.PHONY: help run check test verify race race-build build install lint alerts format lab fuzz inputs corpora sim chaos bench \
	stages conformance mutants golden release formatted packages image terraform tofu test-terraform manifests \
	vulnerabilities proto docs clauses clean packages-run packages-test packages-verify

help:
	@sed -n 's/^# make /make /p' Makefile

# Without cgo the programs need no library, and run on any distribution.
build:
	CGO_ENABLED=0 $(GO) build -o bin/ ./cmd/...
	bin/dhcpctl man build/man

PREFIX ?= /usr/local
install: build
	install -d '$(DESTDIR)$(PREFIX)/bin' '$(DESTDIR)$(PREFIX)/share/man/man1'
	install bin/port67d bin/dhcpctl '$(DESTDIR)$(PREFIX)/bin'
	install -m 644 build/man/*.1 '$(DESTDIR)$(PREFIX)/share/man/man1'
	ops/deploy/pages '$(DESTDIR)$(PREFIX)/share/doc/port67'

run: packages-run build
	$(GO) build -o build/demo ./ops/lab/demo
	@build/demo

check: formatted lint
	$(GO) test ./...

formatted:
	@test -z "$$(gofmt -l $$(git ls-files '*.go'))" || { echo 'not formatted, run make format:'; \
		gofmt -l $$(git ls-files '*.go'); exit 1; }

# internal/suite runs the parts of these targets. They compile everything with the flags of a release (ops/deploy/build),
# so that they share one copy of each library in the build cache. Only the race detector needs cgo and a second copy.
SUITES := test verify lab race
$(SUITES): export GOFLAGS := $(shell $(GO) env GOFLAGS 2>/dev/null) -trimpath -tags=grpcnotrace
$(SUITES): export CGO_ENABLED = 0
$(SUITES): export PATH := $(PATH):$(CURDIR)/build/bin
$(SUITES):
	@[ "$$(id -u)" != 0 ] || [ -e /etc/ssl/certs/ca-certificates.crt ] || ! command -v apt-get >/dev/null || .ci/packages ca-certificates
	@GOGC=400 $(GO) build -o build/suite ./internal/suite
	@exec build/suite $(if $(JOBS),-jobs $(JOBS)) -run '$(LAB)' $@

# Compiles what make race and make chaos need, so that make verify can do this while the lab waits.
race-build:
	CGO_ENABLED=1 $(GO) list -race -export -f '{{/* no output */}}' -deps -test ./cluster/... ./server/... ./cmd/... ./ops/chaos

lint:
	$(GO) tool -modfile=.ci/tools.mod golangci-lint run --config .ci/golangci.yml ./...
	cd ops/terraform && "$$($(GO) -C ../.. tool -modfile=.ci/tools.mod -n golangci-lint)" run --config ../../.ci/golangci.yml ./...

alerts:
	@.ci/packages prometheus
	promtool check rules ops/monitor/alerts.yaml
	promtool test rules ops/monitor/alerts_test.yaml

format:
	gofmt -w $$(git ls-files '*.go')

fuzz:
	@GO=$(GO) .ci/fuzz $(TIME) '$(FUZZ)'

# Fuzzing itself needs a build of its own of all libraries, and finds other inputs each time.
inputs:
	@mkdir -p build/corpora && tar -C build/corpora -xzf .ci/corpora.tar.gz
	$(GO) build -o build/inputs ./internal/inputs
	@GO='$(GO)' exec nice -n 19 build/inputs -corpora build/corpora/port67 -seed $(or $(filter-out 0,$(SEED)),1)

corpora:
	@GO=$(GO) .ci/fuzz keep

# SEEDS is how many worlds to play, FROM the seed of the first
SEEDS ?= 1000
FROM  ?= 1
sim:
	$(GO) build -o build/sim ./internal/sim/play
	@exec build/sim -seeds $(SEEDS) -from $(FROM)

# SEED is the schedule; 0: another one each time. Under an odd one all nodes are on one link, under an even one in three
# racks behind routers. Several are played one after the other.
SEED ?= 0
chaos: TIME := 10m
chaos: packages-run
	@.ci/packages gcc libc6-dev isc-dhcp-relay
	@for seed in $(SEED); do $(GO) run ./ops/chaos -time $(TIME) -seed $$seed || exit; done

bench: packages-verify
	$(GO) run ./ops/bench -rounds 3 -v -page docs/performance.md

stages:
	@GO=$(GO) .ci/stages

conformance: packages-verify
	$(GO) test -tags conformance,grpcnotrace -count 1 -timeout 10m -p 1 -run TestMatrix ./ops/conformance/...

mutants:
	$(GO) build -o build/mutants ./internal/mutants
	@exec nice -n 19 build/mutants

golden:
	@test -n '$(RELEASE)' || { echo 'which release? make golden RELEASE=1.2.3'; exit 1; }
	$(GO) test -count 1 ./cluster/logcodec -run TestGolden -release '$(RELEASE)'

release:
	$(GO) test ./cluster/logcodec ./internal/tidy
	@.ci/tag '$(RELEASE)'

packages:
	@GO=$(GO) RELEASE=$(RELEASE) ops/deploy/build deb rpm

image:
	@GO=$(GO) RELEASE=$(RELEASE) ops/deploy/build image

# A module of its own, which go vet and go test do not see from here.
test-terraform: tofu
	cd ops/terraform && $(GO) vet ./... && PATH="$$PATH:$(CURDIR)/build/bin" $(GO) test ./...

tofu:
	@.ci/tofu

PLUGINS ?= $(HOME)/.terraform.d/plugins
terraform:
	CGO_ENABLED=0 $(GO) build -C ops/terraform -trimpath -o "$(abspath $(PLUGINS))/terraform.local/port67/port67/$(or \
		$(RELEASE),0.0.1)/$$($(GO) env GOOS)_$$($(GO) env GOARCH)/terraform-provider-port67" .

manifests:
	$(GO) run -modfile=.ci/deploy.mod ops/deploy/check.go
	@.ci/packages ansible-lint
	cd ops/deploy/ansible && ansible-lint --offline --strict -q site.yaml

# make verify tells what this finds and goes on: no change is at fault for what became known, or for a database out of
# reach. 3: something was found.
DB ?= https://vuln.go.dev
vulnerabilities:
	@$(GO) tool -modfile=.ci/deploy.mod govulncheck -db '$(DB)' ./cmd/... || { status=$$?; \
		[ $$status = 3 ] || echo 'nothing is known now: is $(DB) within reach?'; exit $$status; }

proto:
	@.ci/packages protobuf-compiler libprotobuf-dev
	proto/gen.sh

docs:
	$(GO) test ./server ./server/outcome ./server/metrics ./storage/config ./internal/tidy -update
	$(GO) test ./storage/configfile -run TestReference_Comments -update
	$(GO) test ./cmd/... ./server/admin -run 'TestHelp|TestDocument' -update

clauses:
	@mkdir -p build
	$(GO) test -count 1 ./internal/tidy -run TestRFC_Index -clauses $(CURDIR)/build/clauses.md

clean:
	rm -rf bin build

# The packages of Debian that a verb needs beside make and Go. Their services are not started. The race detector
# needs a C compiler, the download of modules the certificates of the public authorities.
packages-run:
	@.ci/packages ca-certificates udhcpc iproute2 nftables

# On other distributions it is enough that these programs are there.
packages-test:
	@type git ip udhcpc >/dev/null 2>&1 || .ci/packages git iproute2 udhcpc

packages-verify:
	@.ci/packages git gcc libc6-dev ca-certificates udhcpc isc-dhcp-client dhcpcd-base isc-dhcp-relay wide-dhcpv6-client bird2 \
		curl tshark nftables iproute2 kea-admin age bootpc dnsmasq-base nsd unbound qemu-system-x86 ipxe-qemu nmap systemd chromium \
		kea-dhcp4-server kea-dhcp6-server kea-ctrl-agent isc-dhcp-server prometheus ansible-core python3-apt bind9 krb5-kdc \
		krb5-admin-server samba-ad-dc samba-ad-provision bind9-dnsutils knot rsyslog rsyslog-gnutls tinyproxy ansible-lint procps
