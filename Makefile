# make            list the targets
# make demo       build the programs, and start three nodes with a simulated site
# make run        start a three-node cluster in network namespaces, and a client that gets a lease from it (root)
# make check      run the quick checks: formatting, linter, unit tests without the race detector
# make test       run the unit tests, with a sample of the bulk tests
# make ci         run the other checks for every change: linters, compatibility, bulk tests, race detector, a dozen tests of the lab (root)
# make ci-parts   list the parts of make ci, in JSON; to run one part: make ci PART=lint
# make verify     run everything: the checks above, the whole lab, chaos, planted bugs, fuzz inputs, Terraform, manifests (root)
# make verify AGAIN=1  run only what has failed or has not run since the last plain make verify (root)
# make build      build bin/port67d, bin/dhcpctl, and the manual pages in build/man
# make install    install the programs, the systemd unit and the documentation under PREFIX, by default /usr/local (root)
# make lint       run golangci-lint, without changing files
# make scripts    lint the JavaScript files and check their types; installs eslint and typescript from npm
# make script-tests  run the tests of the console's JavaScript; needs Node.js 26 or later
# make compat     check that client, proto/admin and the protocols are compatible with the last release
# make alerts     check the Prometheus alert rules with promtool
# make openapi    validate the OpenAPI file, and call a node from a client that is generated from the file
# make format     run gofmt
# make lab        run only the tests with real clients and processes in network namespaces; to select tests: make lab LAB=TestClients (root)
# make upgrades   upgrade a cluster from the last release under load and back, and from each older one with all nodes stopped; make verify runs two of them (root)
# make race       run only the unit tests, under the race detector
# make fuzz       fuzz every target for a minute; for longer: make fuzz TIME=10m; to select targets: make fuzz FUZZ=logcodec
# make inputs     run every fuzz target with a fixed set of mutated inputs; for another set: make inputs SEED=67
# make corpora    save the inputs that fuzzing has found, so that later runs on any machine start from them
# make sim        run simulations with faults: make sim SEEDS=100000 FROM=1
# make chaos      inject faults into real processes, and check the guarantees: make chaos TIME=10m SEED=67 (root)
# make bench      measure rates, delays and storms against a Kea pair and one Kea; writes docs/performance.md; one part: ONLY=failovers (root)
# make stages     compare the processor time of each stage of an exchange with the last release
# make conformance  send the same packets to Port67, Kea, ISC dhcpd and dnsmasq; writes docs/conformance.md and build/conformance-*.md (root)
# make firmware    boot BIOS, UEFI, Secure Boot and U-Boot in QEMU (root)
# make recordings  record real clients and firmware again, for the replay in make test: make recordings ONLY=ipv6-pool/dhcpcd (root)
# make mutants    plant bugs, one at a time, and check that the simulator finds each
# make golden     save samples of this release's data, which all later releases must read: make golden RELEASE=1.2.3
# make release    check that a release is complete, and tag it: make release RELEASE=1.2.3; pushes nothing
# make dist       build everything that a user downloads, in build/dist: packages, archives, images, dhcpctl for macOS and Windows
# make dist-check  run make dist in two folders, and compare the results
# make packages   build only the .deb and .rpm packages for this machine, in build/packages
# make image      build only the container image for this machine, in build/packages; needs no container engine
# make laptops    build and vet dhcpctl for macOS and Windows
# make terraform  install the provider for Terraform and OpenTofu under PLUGINS, by default in the home folder: make terraform RELEASE=1.2.3
# make manifests  validate the files for Kubernetes, Compose and Ansible
# make vulnerabilities  list known vulnerabilities in code that the programs call; queries vuln.go.dev, or DB=file:///FOLDER
# make proto      generate Go code from proto/
# make docs       generated documentation
# make screenshot  take the picture of the README from a running port67d dev (root)
# make clauses    list the RFC clauses that code and tests cite, in build/clauses.md
# make clean      remove the output of the other targets

SHELL := /bin/bash -o pipefail
# sudo removes Go's folder from PATH.
export PATH := $(PATH):/usr/local/go/bin
GO    ?= go
# LAB selects tests of the lab: make lab LAB=TestClients. JOBS limits how many of them run at the same time.
LAB   ?= .
TIME  ?= 1m
FUZZ  ?= .

# All targets compile with the flags of a release (ops/deploy/build), so that they share one copy of each library in the
# build cache. Debug information would take a tenth of the compiler's time. Without cgo, the programs need no shared
# libraries, and run on any distribution. Only the race detector needs cgo and a second copy.
export GOFLAGS := $(shell PATH='$(PATH)' $(GO) env GOFLAGS 2>/dev/null) -trimpath -tags=grpcnotrace -gcflags=all=-dwarf=false
export GOWORK = off
export CGO_ENABLED = 0

.PHONY: help demo run check test ci verify race race-build build install lint scripts script-tests compat alerts openapi format lab upgrades fuzz inputs corpora sim chaos bench \
	stages conformance firmware recordings mutants golden release formatted dist dist-check laptops packages image terraform tofu test-terraform manifests \
	ci-parts vulnerabilities proto docs screenshot clauses clean packages-run packages-test packages-ci packages-verify

help:
	@sed -n 's/^# make /make /p' Makefile

# The compiler collects garbage only when it has used 1 GiB, which few packages need. It is then faster.
BUILD = GOGC=off GOMEMLIMIT=1GiB $(GO) build

build:
	$(BUILD) -v -o bin/ ./cmd/...
	bin/dhcpctl man build/man/man1
	bin/port67d man build/man/man8

PREFIX ?= /usr/local
install: build
	DESTDIR='$(DESTDIR)' ops/deploy/install '$(PREFIX)' bin build/man

# The demo does not wait for dhcpctl, which is ready a few seconds later.
demo:
	$(BUILD) -v -o bin/ ./cmd/port67d
	@nice env $(BUILD) -o bin/ ./cmd/dhcpctl & exec bin/port67d dev

run: packages-run build
	$(GO) build -o build/demo ./test/lab/demo
	@build/demo

check: formatted lint
	$(GO) test ./...

formatted:
	@test -z "$$(gofmt -l $$(git ls-files '*.go'))" || { echo 'not formatted, run make format:'; \
		gofmt -l $$(git ls-files '*.go'); exit 1; }

# test/runner runs the parts of these targets. They do not ask git for the version, because git refuses root in a
# clone that belongs to another user.
SUITES := test ci ci-parts verify lab race
$(SUITES): GOFLAGS += -buildvcs=false
$(SUITES): export PATH := $(PATH):$(CURDIR)/build/bin
$(SUITES):
	@[ "$$(id -u)" != 0 ] || [ -e /etc/ssl/certs/ca-certificates.crt ] || ! command -v apt-get >/dev/null || .ci/packages ca-certificates
	@$(BUILD) -o build/runner ./test/runner
	@exec build/runner $(if $(JOBS),-jobs $(JOBS)) $(if $(AGAIN),-again='$(AGAIN)') -part '$(PART)' -run '$(LAB)' $@

upgrades:
	@$(MAKE) --no-print-directory lab LAB=TestUpgrade_P16 LAB_FULL=1

# Compiles what make race and make chaos need, so that make ci and make verify can do this next to other parts.
race-build:
	CGO_ENABLED=1 $(GO) list -race -export -f '{{/* no output */}}' -deps -test ./cluster/... ./server/... ./cmd/... ./test/chaos

lint:
	$(GO) tool -modfile=.ci/tools.mod golangci-lint run --config .ci/golangci.yml ./...
	cd ops/terraform && "$$($(GO) -C ../.. tool -modfile=.ci/tools.mod -n golangci-lint)" run --config ../../.ci/golangci.yml ./...

scripts:
	@.ci/scripts

script-tests:
	node --test server/console/test/*.test.js

compat:
	$(GO) run ./test/compat

alerts:
	@.ci/packages prometheus
	promtool check rules ops/monitor/alerts.yaml
	promtool test rules ops/monitor/alerts_test.yaml

openapi:
	@GO=$(GO) timeout 20m .ci/openapi

format:
	gofmt -w $$(git ls-files '*.go')

fuzz:
	@GO=$(GO) .ci/fuzz $(TIME) '$(FUZZ)'

# Real fuzzing needs a separate build of all libraries, and tries different inputs each time.
inputs:
	@mkdir -p build/corpora && tar -C build/corpora -xzf .ci/corpora.tar.gz
	$(GO) build -o build/inputs ./test/fuzz
	@GO='$(GO)' exec nice -n 19 build/inputs -corpora build/corpora/port67 -seed $(or $(filter-out 0,$(SEED)),1)

corpora:
	@GO=$(GO) .ci/fuzz keep

# SEEDS is the number of simulations, and FROM is the first seed.
SEEDS ?= 1000
FROM  ?= 1
sim:
	$(GO) build -o build/sim ./test/sim/play
	@exec build/sim -seeds $(SEEDS) -from $(FROM)

# SEED selects the schedule of faults; 0 chooses a new seed each time. With an odd seed, all nodes are on one link. With an
# even seed, they are in three racks behind routers. Several seeds run one after the other.
SEED ?= 0
chaos: TIME := 10m
chaos: packages-run
	@.ci/packages gcc libc6-dev isc-dhcp-relay
	@for seed in $(SEED); do $(GO) run ./test/chaos -time $(TIME) -seed $$seed || exit; done

bench: packages-verify
	.ci/last
	$(GO) build -C build/last -buildvcs=false -o bin/ ./cmd/...
	$(GO) run ./test/bench -beside '$(CURDIR)/build/last/bin' -rounds 3 -v $(if $(ONLY),-only '$(ONLY)') -page docs/performance.md

stages:
	@GO=$(GO) .ci/stages

conformance: packages-verify
	$(GO) test -tags conformance,grpcnotrace -count 1 -timeout 10m -p 1 -run TestMatrix ./test/conformance/...

recordings: packages-verify
	@.ci/packages ovmf ipxe u-boot-qemu grub-pc-bin grub-efi-amd64-bin
	$(GO) test -count 1 -tags lab,record,grpcnotrace ./test/lab -run 'TestRecorder/$(ONLY)' -parallel 4 -timeout 30m
	$(GO) test ./server/rehearsal -run TestRecordings -update

firmware: packages-verify
	@.ci/packages ovmf ipxe u-boot-qemu grub-efi-amd64-bin grub-efi-amd64-signed shim-signed debian-installer-12-netboot-amd64
	$(GO) test -count 1 -tags lab,grpcnotrace ./test/lab -v -run 'TestNetboot|TestBootFiles_Firmware|TestHarmless' -all-firmware -timeout 1h

# EVERY=4 tests only every fourth bug.
EVERY ?= 1
mutants:
	$(GO) build -o build/mutants ./test/sim/mutants
	@exec nice -n 19 build/mutants -every $(EVERY)

golden:
	@test -n '$(RELEASE)' || { echo 'RELEASE is not set: make golden RELEASE=1.2.3'; exit 1; }
	$(GO) test -count 1 ./cluster/logcodec -run TestGolden
	$(GO) test -count 1 ./cluster/logcodec -run TestGolden -release '$(RELEASE)'

release:
	$(GO) test ./cluster/logcodec ./test/lint
	@.ci/tag '$(RELEASE)'

dist:
	@type zip >/dev/null 2>&1 || .ci/packages zip
	@GO=$(GO) RELEASE=$(RELEASE) ops/deploy/dist

dist-check:
	@.ci/dist-check

# The programs are discarded, so they need no optimization.
laptops: QUICK := -gcflags='all=-N -l'
laptops:
	for platform in darwin/arm64 windows/amd64; do export GOOS=$${platform%/*} GOARCH=$${platform#*/}; \
		$(GO) build $(QUICK) -o /dev/null ./cmd/dhcpctl && $(GO) vet $(QUICK) ./cmd/dhcpctl/... || exit; done

packages:
	@GO=$(GO) RELEASE=$(RELEASE) ops/deploy/build deb rpm

image:
	@GO=$(GO) RELEASE=$(RELEASE) ops/deploy/build image

# The provider is a separate module, so go vet and go test in this folder do not include it.
test-terraform: tofu
	cd ops/terraform && $(GO) vet ./... && PATH="$$PATH:$(CURDIR)/build/bin" $(GO) test ./...

tofu:
	@.ci/tofu

PLUGINS ?= $(HOME)/.terraform.d/plugins
terraform:
	$(GO) build -C ops/terraform -o "$(abspath $(PLUGINS))/terraform.local/port67/port67/$(or \
		$(RELEASE),$(shell ops/deploy/release))/$$($(GO) env GOOS)_$$($(GO) env GOARCH)/terraform-provider-port67" .

manifests:
	$(GO) run -modfile=.ci/deploy.mod ops/deploy/check.go
	@.ci/packages ansible-lint
	cd ops/deploy/ansible && ansible-lint --offline --strict -q site.yaml

# Exit code 3 means that vulnerabilities were found. make verify then fails, and recognizes that case by its message.
DB ?= https://vuln.go.dev
vulnerabilities:
	@$(GO) tool -modfile=.ci/deploy.mod govulncheck -db '$(DB)' ./cmd/... || { status=$$?; \
		if [ $$status = 3 ]; then echo 'known vulnerabilities were found: upgrade Go or the modules named above'; \
		else echo 'vulnerabilities were not checked: is $(DB) reachable?'; fi; exit $$status; }

proto:
	@.ci/packages protobuf-compiler libprotobuf-dev
	proto/gen.sh

docs:
	$(GO) test ./server ./server/dhcp/outcome ./server/metrics ./storage/config ./test/lint -update
	$(GO) test ./storage/configfile -run TestReference_Comments -update
	$(GO) test ./cmd/dhcpctl ./cmd/port67d ./server/admin -run 'TestHelp|TestDocument' -update

screenshot:
	@.ci/packages chromium iproute2
	LAB_FULL=1 $(GO) test -count 1 -tags lab,grpcnotrace ./test/lab -run '^TestDemo$$'
	cp build/console/failover-desk.png docs/failover.png

clauses:
	@mkdir -p build
	$(GO) test -count 1 ./test/lint -run TestRFC_Index -clauses $(CURDIR)/build/clauses.md

clean:
	rm -rf bin build

# The Debian packages that the targets need in addition to make and Go. Their services are not started. The race detector
# needs a C compiler, and downloading modules needs the public CA certificates.
packages-run:
	@.ci/packages ca-certificates udhcpc iproute2 nftables

# On other distributions, it is enough that these programs are installed.
packages-test:
	@type git ip nft >/dev/null 2>&1 || .ci/packages git iproute2 nftables

packages-ci:
	@.ci/packages git gcc libc6-dev ca-certificates udhcpc isc-dhcp-client dhcpcd-base isc-dhcp-relay wide-dhcpv6-client tshark \
		nftables iproute2 systemd chromium procps prometheus jq dnsmasq-base isc-dhcp-server kea-dhcp4-server kea-dhcp6-server

packages-verify:
	@.ci/packages git gcc libc6-dev ca-certificates udhcpc isc-dhcp-client dhcpcd-base isc-dhcp-relay wide-dhcpv6-client bird2 \
		curl tshark nftables iproute2 kea-admin age bootpc dnsmasq-base nsd unbound qemu-system-x86 ipxe-qemu nmap systemd chromium \
		kea-dhcp4-server kea-dhcp6-server kea-ctrl-agent isc-dhcp-server prometheus ansible-core python3-apt python3-jinja2 python3-netaddr bind9 krb5-kdc \
		krb5-admin-server samba-ad-dc samba-ad-provision bind9-dnsutils knot rsyslog rsyslog-gnutls tinyproxy ansible-lint procps \
		podman runc monitoring-plugins-basic jq klibc-utils dbus-daemon libndp0 libcurl3-gnutls libglib2.0-0 \
		busybox libwrap0 samba
	@for name in network-manager nfs-kernel-server nfs-common rpcbind cifs-utils; do .ci/unpack $$name || exit; done
	@ls -d /opt/port67-lab/linux-image-*-cloud-amd64 >/dev/null 2>&1 || { apt-get -qq update && \
		.ci/unpack $$(apt-cache depends linux-image-cloud-amd64 | sed -n 's/ *Depends: //p'); }
