# Packages for Debian and Red Hat, made by ops/deploy/build, which sets the variables and fills build/stage.
name: port67
arch: ${ARCH}
version: ${RELEASE}
section: net
priority: optional
maintainer: The Port67 authors
description: |
  Clustered DHCP server
  Equal nodes answer on port 67. Every lease is committed through a Raft log before it is acknowledged, so that
  any node can fail and no address is ever given to two clients.
license: Apache-2.0
depends: [systemd]
umask: 0o022
contents:
  - {src: build/stage/bin/port67d, dst: /usr/bin/port67d}
  - {src: build/stage/bin/dhcpctl, dst: /usr/bin/dhcpctl}
  - {src: build/stage/man1/, dst: /usr/share/man/man1/}
  - {src: build/stage/man8/, dst: /usr/share/man/man8/}
  - {src: build/stage/dhcpctl.bash, dst: /usr/share/bash-completion/completions/dhcpctl}
  - {src: build/stage/dhcpctl.zsh, dst: /usr/share/zsh/vendor-completions/_dhcpctl, packager: deb}
  - {src: build/stage/dhcpctl.zsh, dst: /usr/share/zsh/site-functions/_dhcpctl, packager: rpm}
  - {src: build/stage/dhcpctl.fish, dst: /usr/share/fish/vendor_completions.d/dhcpctl.fish}
  - {src: ops/deploy/port67.service, dst: /usr/lib/systemd/system/port67.service}
  - {src: ops/deploy/port67-events.service, dst: /usr/lib/systemd/system/port67-events.service}
  - {src: ops/deploy/port67-sync.service, dst: /usr/lib/systemd/system/port67-sync.service}
  - {src: ops/deploy/port67-sync.timer, dst: /usr/lib/systemd/system/port67-sync.timer}
  - {src: ops/deploy/port67.sysusers, dst: /usr/lib/sysusers.d/port67.conf}
  - {src: ops/deploy/arbiter-dns, dst: /usr/share/port67/arbiter-dns, file_info: {mode: 0755}}
  - {src: ops/deploy/port67.needrestart, dst: /etc/needrestart/conf.d/port67.conf, type: config|noreplace, packager: deb}
  - {src: build/stage/doc, dst: /usr/share/doc/port67, type: tree}
  - {src: build/stage/port67d.cdx.json, dst: /usr/share/doc/port67/port67d.cdx.json}
  - {src: build/stage/dhcpctl.cdx.json, dst: /usr/share/doc/port67/dhcpctl.cdx.json}
  - {src: LICENSE, dst: /usr/share/doc/port67/copyright}
  - {dst: /etc/port67, type: dir, file_info: {mode: 0755}}
scripts:
  postinstall: ops/deploy/installed
  preremove: ops/deploy/removing
  postremove: ops/deploy/removed
